package parquet

import (
	"bytes"
	"encoding/json"
	"errors"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// encodeTags returns the value of the column tags.
func encodeTags(tags metric.Tags) string {
	byKey := make(map[string]string, tags.Len())
	for _, tag := range tags.All() {
		byKey[tag.Key] = tag.Value
	}
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(byKey) // strings cannot fail
	return string(bytes.TrimSpace(text.Bytes()))
}

// appendTags decodes what encodeTags returned. The tags may share the memory of text.
func appendTags(tags []metric.Tag, text string) ([]metric.Tag, error) {
	if strings.Contains(text, `\`) {
		var byKey map[string]string
		err := json.Unmarshal([]byte(text), &byKey)
		for key, value := range byKey {
			tags = append(tags, metric.Tag{Key: key, Value: value})
		}
		return tags, err
	}
	// Without escapes every quote delimits a string.
	next := func() (quoted string) {
		_, text, _ = strings.Cut(text, `"`)
		quoted, text, _ = strings.Cut(text, `"`)
		return quoted
	}
	for key := next(); key != ""; key = next() {
		tags = append(tags, metric.Tag{Key: key, Value: next()})
	}
	return tags, nil
}

// keyOf returns the key of the series with a name and encoded tags.
func keyOf(name metric.Metric, text string) (string, error) {
	list, errDecode := appendTags(nil, text)
	tags, err := metric.NewTags(list)
	return string(metric.AppendSeriesKey(nil, name, tags)), errors.Join(errDecode, err)
}

// tagPointer returns the JSON pointer to a tag. DuckDB would take a bare key such as $x or /a for a path.
func tagPointer(key string) string {
	return "/" + strings.ReplaceAll(strings.ReplaceAll(key, "~", "~0"), "/", "~1")
}

// needleOf returns a string that the encoded tags of every matching series contain.
func needleOf(matchers metric.Matchers) (longest string) {
	mayBeEscaped := func(r rune) bool { return r < ' ' || r > '~' || r == '"' || r == '\\' }
	required, _ := matchers.AppendTags(nil)
	for _, tag := range required {
		needle := tag.Key + `":"` + tag.Value + `"`
		if len(needle) > len(longest) && !strings.ContainsFunc(tag.Key+tag.Value, mayBeEscaped) {
			longest = needle
		}
	}
	return longest
}
