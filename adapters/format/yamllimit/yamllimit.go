// Package yamllimit rejects YAML that would take too much memory or time to decode. A decoder needs hundreds of bytes
// for a value of two, expands aliases, and compares each key of a mapping with all others.
package yamllimit

import (
	"bytes"
	"errors"
	"fmt"

	"go.yaml.in/yaml/v3"
)

// Limits of a text.
const (
	// IndicatorsMax bounds the characters that may begin a value or a comment, and so the size of the parsed tree.
	IndicatorsMax = 500_000
	// ValuesMax and expandedBytesMax bound the tree once its aliases are expanded.
	ValuesMax        = 1 << 20
	expandedBytesMax = 32 << 20

	depthMax = 1000
	// comparisonsMax allows one mapping of 10,000 keys, or 100 of 1,000.
	comparisonsMax = 50_000_000
	// duplicatesMax bounds the repeated keys that are left to the decoder, which reports every pair of them.
	duplicatesMax = 100
)

var errExpanded = errors.New("the file is too large once its aliases are expanded")

// Check returns an error if text exceeds a limit, or has more than itemsMax documents and list items. It leaves syntax
// errors to the decoder.
func Check(text []byte, itemsMax int) error {
	if countIndicators(text) > IndicatorsMax {
		return fmt.Errorf("the file has more than %d keys, list items, commas and brackets; split it", IndicatorsMax)
	}
	c := counter{itemsMax: itemsMax}
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	for document := new(yaml.Node); decoder.Decode(document) == nil; document = new(yaml.Node) {
		if err := c.add(document, 0); err != nil {
			return err
		}
	}
	return nil
}

// DecodingBytes estimates the memory that checking and decoding text holds. Garbage can double that.
func DecodingBytes(text []byte) int64 {
	const bytesPerIndicator, bytesMax = 800, 128 << 20
	count := countIndicators(text)
	if count > IndicatorsMax {
		return 0 // Check does not parse it.
	}
	return min(int64(count)*bytesPerIndicator, bytesMax)
}

// countIndicators also counts within strings, because only a parser can tell where those end.
func countIndicators(text []byte) (count int) {
	isWord := func(i int) bool {
		return i >= 0 && i < len(text) && (text[i]-'0' < 10 || (text[i]|0x20)-'a' < 26)
	}
	for i, c := range text {
		switch c {
		case ',', '[', '{', '#':
			count++
		case '-', ':', '?':
			if !isWord(i-1) || !isWord(i+1) {
				count++
			}
		}
	}
	return count
}

// counter adds up what decoding a tree takes.
type counter struct {
	itemsMax                                      int
	values, bytes, items, comparisons, duplicates int
}

func (c *counter) add(n *yaml.Node, depth int) error {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	c.values++
	c.bytes += len(n.Value)
	if n.Kind != yaml.MappingNode {
		c.items += len(n.Content)
	} else if err := c.addKeys(n); err != nil {
		return err
	}
	switch {
	case c.values > ValuesMax, c.bytes > expandedBytesMax, depth > depthMax:
		return errExpanded
	case c.items > c.itemsMax:
		return fmt.Errorf("the file has more than %d list items; split it", c.itemsMax)
	}
	for _, child := range n.Content {
		if err := c.add(child, depth+1); err != nil {
			return err
		}
	}
	return nil
}

func (c *counter) addKeys(mapping *yaml.Node) error {
	keys := len(mapping.Content) / 2
	c.comparisons += keys * (keys - 1) / 2
	if c.comparisons > comparisonsMax {
		return fmt.Errorf("line %d: the file has too many keys in its mappings, here %d", mapping.Line, keys)
	}
	seen := map[string]bool{}
	for i := range keys {
		key := mapping.Content[2*i]
		if seen[key.Value] {
			c.duplicates++
		}
		if c.duplicates > duplicatesMax {
			return fmt.Errorf("line %d: mapping key %.100q is already defined", key.Line, key.Value)
		}
		seen[key.Value] = true
	}
	return nil
}
