package promconfig

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	yaml2 "go.yaml.in/yaml/v2"
	"go.yaml.in/yaml/v3"

	"github.com/raftmetrics/raftmetrics/adapters/format/yamllimit"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

// node is a YAML node, with its line number.
type node = yaml.Node

// parseTree returns the top-level mapping of a file, with aliases expanded. An empty file yields an empty mapping.
func parseTree(content []byte) (*node, error) {
	if err := yamllimit.Check(content, yamllimit.ValuesMax); err != nil {
		return nil, err
	}
	var document node
	if err := yaml.Unmarshal(content, &document); err != nil {
		return nil, explain(err, nil)
	}
	if len(document.Content) == 0 || isNull(document.Content[0]) {
		return &node{Kind: yaml.MappingNode}, nil
	}
	root := expand(document.Content[0])
	if root.Kind != yaml.MappingNode {
		return nil, fmt.Errorf("line %d: the file does not consist of sections such as scrape_configs", root.Line)
	}
	return root, nil
}

// expand returns a copy without anchors and comments.
func expand(n *node) *node {
	for n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	whole := &node{Kind: n.Kind, Style: n.Style, Tag: n.Tag, Value: n.Value, Line: n.Line}
	if isNull(n) && n.Value == "" { // In flow style it would be rendered as an empty string.
		whole.Value = "null"
	}
	for _, part := range n.Content {
		whole.Content = append(whole.Content, expand(part))
	}
	return whole
}

func isNull(n *node) bool { return n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null" }
func isList(n *node) bool { return n.Kind == yaml.SequenceNode }

// take removes a field from a mapping. It returns its value, or nil, and its line.
func take(n *node, name string) (value *node, line int) {
	for i := 0; n.Kind == yaml.MappingNode && i+1 < len(n.Content); i += 2 {
		if key, value := n.Content[i], n.Content[i+1]; key.Value == name {
			n.Content = append(n.Content[:i:i], n.Content[i+2:]...)
			return value, key.Line
		}
	}
	return nil, 0
}

// child returns the value of a field of a mapping, or nil. The mapping may be nil.
func child(n *node, name string) *node {
	for i := 0; n != nil && n.Kind == yaml.MappingNode && i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value == name {
			return n.Content[i+1]
		}
	}
	return nil
}

// stringOf returns the value of a scalar field, or "".
func stringOf(n *node, name string) string {
	if value := child(n, name); value != nil && !isNull(value) {
		return value.Value
	}
	return ""
}

// render marshals a node, and maps each line of the result, from 1, to its line in the file.
func render(n *node) (text []byte, lines map[int]int, err error) {
	if text, err = yaml.Marshal(n); err != nil {
		return nil, nil, err
	}
	var document node
	if err := yaml.Unmarshal(text, &document); err != nil {
		return nil, nil, err
	}
	lines = map[int]int{}
	if len(document.Content) > 0 {
		pair(document.Content[0], n, lines)
	}
	return text, lines, nil
}

func pair(rendered, original *node, lines map[int]int) {
	// A mapping keeps its line when its first fields are taken out, so only leaves count.
	if _, ok := lines[rendered.Line]; !ok && len(rendered.Content) == 0 {
		lines[rendered.Line] = original.Line
	}
	for i, part := range rendered.Content {
		if i < len(original.Content) {
			pair(part, original.Content[i], lines)
		}
	}
}

// field is a field that Prometheus does not know.
type field struct {
	line int
	name string
}

var (
	unknownField = regexp.MustCompile(`^line (\d+): field (.+) not found in type `)
	lineNumber   = regexp.MustCompile(`\bline (\d+): `)
	// quotedValue is a value that an error repeats. It may be a secret.
	quotedValue = regexp.MustCompile("`[^`]*`")
)

// unknownFields returns the unknown fields that made decoding fail.
func unknownFields(err error, lines map[int]int) (fields []field) {
	typeErr, ok := errors.AsType[*yaml2.TypeError](err)
	if !ok {
		return nil
	}
	for _, text := range typeErr.Errors {
		if m := unknownField.FindStringSubmatch(text); m != nil {
			line, _ := strconv.Atoi(m[1]) // They are digits.
			fields = append(fields, field{lines[line], m[2]})
		}
	}
	return fields
}

// explain rewrites an error with the file's line numbers and without its values.
func explain(err error, lines map[int]int) error {
	text := err.Error()
	if typeErr, ok := errors.AsType[*yaml2.TypeError](err); ok {
		text = strings.Join(typeErr.Errors, "; ")
	}
	text = lineNumber.ReplaceAllStringFunc(strings.TrimPrefix(text, "yaml: "), func(found string) string {
		line, _ := strconv.Atoi(lineNumber.FindStringSubmatch(found)[1])
		if of, ok := lines[line]; ok {
			line = of
		}
		return fmt.Sprintf("line %d: ", line)
	})
	return errors.New(target.ErrorText(quotedValue.ReplaceAllString(text, "a value")))
}

// removal is the outcome of removing a field.
type removal int

const (
	missing removal = iota
	removed
	needed // removing it would change the meaning of the rest
)

// removeFrom removes the field from all mappings in n. In relabeling rules it is needed, because they would match more
// without it.
func (f field) removeFrom(n *node) (result removal) {
	for i := 0; n.Kind == yaml.MappingNode && i+1 < len(n.Content); i += 2 {
		if key := n.Content[i]; key.Value == f.name && key.Line == f.line {
			n.Content = append(n.Content[:i:i], n.Content[i+2:]...)
			return removed
		}
	}
	for i, part := range n.Content {
		switch f.removeFrom(part) {
		case removed:
			if n.Kind == yaml.MappingNode && i%2 == 1 && strings.HasSuffix(n.Content[i-1].Value, "relabel_configs") {
				return needed
			}
			result = removed
		case needed:
			return needed
		case missing:
		}
	}
	return result
}
