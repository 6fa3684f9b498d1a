// Package yamledit changes parts of a YAML document and keeps the rest, with its comments, order, quoting and anchors.
// Indentation and empty lines are not kept. JSON stays JSON.
package yamledit

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Document is a parsed document. Its methods take nodes that Root, Field or Item has returned. Those are shared with
// no other part of the document, so a change never shows through an alias.
type Document struct {
	node   yaml.Node
	isJSON bool
}

// Parse parses a document whose root is a mapping. An empty text is an empty mapping. It rejects further documents
// that are not empty, since Write would drop them.
func Parse(text []byte) (*Document, error) {
	d := Document{isJSON: json.Valid(text)}
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	err := decoder.Decode(&d.node)
	for err == nil {
		var next any
		if err = decoder.Decode(&next); next != nil {
			return nil, errors.New("the file has several YAML documents; replace it with one that has only the first")
		}
	}
	if !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("parse YAML: %w", err)
	}
	if d.node.IsZero() {
		d.node = yaml.Node{Kind: yaml.DocumentNode, Content: []*yaml.Node{{Kind: yaml.MappingNode}}}
	}
	return &d, nil
}

// Root returns the mapping at the top.
func (d *Document) Root() *yaml.Node { return d.unshare(d.node.Content[0]) }

// Field returns the value of a key. If that is missing or of another kind, such as null, it becomes an empty one.
func (d *Document) Field(mapping *yaml.Node, key string, kind yaml.Kind) *yaml.Node {
	i := indexOf(mapping, key)
	if i < 0 {
		i = len(mapping.Content)
		name := &yaml.Node{Kind: yaml.ScalarNode}
		setString(name, key)
		mapping.Content = append(mapping.Content, name, &yaml.Node{})
	}
	value := d.unshare(mapping.Content[i+1])
	if value.Kind != kind {
		value.Kind, value.Tag, value.Value, value.Style = kind, "", "", 0
	}
	return value
}

// Item returns the mapping at an index of a sequence. At the index after the last, it appends an empty one.
func (d *Document) Item(sequence *yaml.Node, i int) *yaml.Node {
	if i == len(sequence.Content) {
		sequence.Content = append(sequence.Content, &yaml.Node{Kind: yaml.MappingNode})
	}
	return d.unshare(sequence.Content[i])
}

// Set sets a key to a string.
func (d *Document) Set(mapping *yaml.Node, key, value string) {
	setString(d.Field(mapping, key, yaml.ScalarNode), value)
}

// retypedInYAML11 matches the booleans and base 60 numbers of YAML 1.1, which kubectl and Ansible read. The encoder
// quotes only what YAML 1.2 would retype.
var retypedInYAML11 = regexp.MustCompile(`^(?i:y|yes|n|no|on|off|[-+]?\d[\d_]*(:[0-5]?\d)+(\.[\d_]*)?)$`)

func setString(scalar *yaml.Node, value string) {
	scalar.Tag, scalar.Value = "!!str", value
	if scalar.Style == 0 && retypedInYAML11.MatchString(value) {
		scalar.Style = yaml.DoubleQuotedStyle
	}
}

// Delete removes a key, if the mapping has it.
func (d *Document) Delete(mapping *yaml.Node, key string) {
	if i := indexOf(mapping, key); i >= 0 {
		d.remove(mapping, i, i+2)
	}
}

// DeleteItem removes an item of a sequence.
func (d *Document) DeleteItem(sequence *yaml.Node, i int) { d.remove(sequence, i, i+1) }

// remove removes children with the comments in them and directly above them. Comments that follow them, or that an
// empty line sets apart, are about something else and stay.
func (d *Document) remove(parent *yaml.Node, from, to int) {
	var kept []string
	if end := strings.LastIndex(parent.Content[from].HeadComment, "\n\n"); end >= 0 {
		kept = append(kept, parent.Content[from].HeadComment[:end])
	}
	for _, child := range parent.Content[from:to] {
		walk(child, func(n *yaml.Node) {
			d.inlineAliasesOf(n)
			kept = append(kept, n.FootComment)
		})
	}
	parent.Content = slices.Delete(parent.Content, from, to)
	comment := &d.node.FootComment
	if from < len(parent.Content) {
		comment = &parent.Content[from].HeadComment
	}
	kept = slices.DeleteFunc(append(kept, *comment), func(text string) bool { return text == "" })
	*comment = strings.Join(kept, "\n\n")
}

// Write encodes the document.
func (d *Document) Write(to io.Writer) error {
	if d.isJSON {
		return writeJSON(to, d.node.Content[0])
	}
	walk(&d.node, avoidEncoderDefects)
	encoder := yaml.NewEncoder(to)
	encoder.SetIndent(2)
	if err := encoder.Encode(&d.node); err != nil {
		return err
	}
	return encoder.Close()
}

// avoidEncoderDefects chooses a form that the encoder writes faithfully. It changes block scalars that begin with
// white space, end with an empty line or have unusual line breaks, adds lines to folded ones, quotes an empty null, and
// tags merge keys.
func avoidEncoderDefects(n *yaml.Node) {
	switch {
	case n.Kind != yaml.ScalarNode:
	case n.Tag == "!!merge":
		n.Tag = ""
	case n.Tag == "!!null" && n.Value == "":
		n.Value = "null"
	case strings.TrimLeft(n.Value, " \t\n") != n.Value || strings.ContainsAny(n.Value, "\r\u0085\u2028\u2029"),
		strings.HasSuffix(n.Value, "\n\n"), n.Value == "<<":
		n.Style = yaml.DoubleQuotedStyle
	case n.Style == yaml.FoldedStyle:
		n.Style = yaml.LiteralStyle
	}
}

// indexOf returns the index of a key in the content of a mapping, or -1.
func indexOf(mapping *yaml.Node, key string) int {
	for i := 0; i < len(mapping.Content); i += 2 {
		if resolve(mapping.Content[i]).Value == key {
			return i
		}
	}
	return -1
}

func walk(n *yaml.Node, visit func(*yaml.Node)) {
	visit(n)
	for _, child := range n.Content {
		walk(child, visit)
	}
}
