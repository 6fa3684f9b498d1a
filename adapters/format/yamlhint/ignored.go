package yamlhint

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"

	"go.yaml.in/yaml/v3"
)

var (
	emptyFile   = regexp.MustCompile(`\A(\s|\x{feff}|---|#.*(\n|\z))*\z`)
	placeholder = regexp.MustCompile(`\$\{[A-Za-z_]\w*(:?[-?][^}]*)?\}`)
	secretField = regexp.MustCompile(`(?i)(password|secrets?|token|key|credentials|url|username|authorization|values)$`)
)

// ErrEmptied is why a file that has become empty is not applied automatically: its generator may have failed.
var ErrEmptied = errors.New("the file has become empty, so its last content stays in use; " +
	"if that is intended, reload with SIGHUP or POST /-/reload")

// IsEmpty reports whether a file has nothing but comments and white space.
func IsEmpty(content []byte) bool { return emptyFile.Match(content) }

// FurtherDocument describes the first YAML document with content after the first one, which Prometheus ignores, or
// returns "".
func FurtherDocument(content []byte) string {
	var document yaml.Node
	d := yaml.NewDecoder(bytes.NewReader(content))
	if !bytes.Contains(content, []byte("---")) || d.Decode(&document) != nil {
		return ""
	}
	const advice = "only the rules before --- count; have one list of groups"
	for {
		switch err := d.Decode(&document); {
		case errors.Is(err, io.EOF):
			return ""
		case err != nil:
			return advice
		case document.Content[0].Tag != "!!null":
			return fmt.Sprintf("line %d: %s", document.Content[0].Line, advice)
		}
	}
}

// Placeholders describes the secrets that contain ${NAME}, which nothing expands. It quotes no value.
func Placeholders(content []byte) []string {
	var document yaml.Node
	if !placeholder.Match(content) || yaml.Unmarshal(content, &document) != nil {
		return nil
	}
	return placeholdersIn(&document, "")
}

func placeholdersIn(n *yaml.Node, field string) (found []string) {
	if field == "external_labels" { // Prometheus expands these
		return nil
	}
	if secretField.MatchString(field) && placeholder.MatchString(n.Value) {
		return []string{fmt.Sprintf("line %d: %s is used literally, because ${…} is not expanded; "+
			"write the value, or name a file that has it", n.Line, field)}
	}
	for i, part := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 0 {
			field = part.Value
			continue
		}
		found = append(found, placeholdersIn(part, field)...)
	}
	return found
}
