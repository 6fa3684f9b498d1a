package yamledit

import (
	"encoding/json/jsontext"
	"io"

	"go.yaml.in/yaml/v3"
)

// writeJSON encodes a document that was JSON, so that the program that wrote it can still read it.
func writeJSON(to io.Writer, root *yaml.Node) error {
	encoder := jsontext.NewEncoder(to, jsontext.WithIndent("  "), jsontext.EscapeForJS(true),
		jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	return encodeJSON(encoder, root)
}

// encodeJSON keeps the order of keys, which decoding into maps would lose.
func encodeJSON(to *jsontext.Encoder, n *yaml.Node) error {
	if n.Kind == yaml.ScalarNode && n.Tag != "!!str" {
		return to.WriteValue(jsontext.Value(n.Value))
	}
	if n.Kind == yaml.ScalarNode {
		return to.WriteToken(jsontext.String(n.Value))
	}
	begin, end := jsontext.BeginArray, jsontext.EndArray
	if n.Kind == yaml.MappingNode {
		begin, end = jsontext.BeginObject, jsontext.EndObject
	}
	if err := to.WriteToken(begin); err != nil {
		return err
	}
	for _, child := range n.Content {
		if err := encodeJSON(to, child); err != nil {
			return err
		}
	}
	return to.WriteToken(end)
}
