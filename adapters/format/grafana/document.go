package grafana

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Limits of a file. Node Exporter Full has 0.5 MiB and 12 levels.
const (
	FileBytesMax = 8 << 20
	DepthMax     = 64
)

// Errors for files over these limits.
var (
	ErrTooLarge = fault.Newf(fault.TooLarge, "body_too_large",
		"the dashboard exceeds %d MiB; split it", FileBytesMax>>20)
	ErrTooDeep = invalidf("the JSON is nested more than %d levels deep", DepthMax)
)

func invalidf(format string, args ...any) *fault.Error {
	return fault.New(fault.Invalid, "invalid_dashboard", fault.Shorten(fmt.Sprintf(format, args...)))
}

// DecodingBytes estimates the memory that Convert needs for a file.
func DecodingBytes(file []byte) int64 {
	const copies, objectBytes, valueBytes = 4, 400, 64
	values := bytes.Count(file, []byte(",")) + bytes.Count(file, []byte("["))
	return int64(copies*len(file) + objectBytes*bytes.Count(file, []byte("{")) + valueBytes*values)
}

// ToUTF8 removes a byte order mark, and decodes the UTF-16 that a redirection in Windows PowerShell writes.
func ToUTF8(file []byte) []byte {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), file)
	if err != nil {
		return file
	}
	return text
}

// parse returns the dashboard in a file, without the wrapper of Grafana's API or of a resource.
func parse(file []byte) (value, error) {
	var root value
	if err := json.Unmarshal(file, &root.any); err != nil {
		return value{}, syntaxError(file, err)
	}
	if exceedsDepth(root.any, DepthMax) {
		return value{}, ErrTooDeep
	}
	for _, d := range []value{root, root.get("dashboard"), root.get("spec")} {
		if d.get("elements").exists() && d.get("layout").exists() {
			return value{}, invalidf("the dashboard has Grafana's schema v2, which is not supported; " +
				"export it from Grafana with the model Classic")
		}
		if d.get("panels").exists() || d.get("rows").exists() {
			return d, nil
		}
	}
	return value{}, invalidf("the file is not a dashboard: it has no panels, rows or charts")
}

func syntaxError(file []byte, err error) error {
	if bytes.HasPrefix(bytes.TrimSpace(file), []byte("<")) {
		return invalidf("the file is a web page, not a dashboard; download the raw JSON")
	}
	line := 1
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		line += bytes.Count(file[:syntax.Offset], []byte("\n"))
	}
	return invalidf("the file is not a dashboard in JSON: line %d: %v", line, err)
}

func exceedsDepth(v any, depth int) bool {
	if depth < 0 {
		return true
	}
	switch v := v.(type) {
	case []any:
		for _, item := range v {
			if exceedsDepth(item, depth-1) {
				return true
			}
		}
	case map[string]any:
		for _, item := range v {
			if exceedsDepth(item, depth-1) {
				return true
			}
		}
	}
	return false
}

// value is a part of a JSON document, which may be absent. The types of many fields differ between Grafana's versions
// and plugins, so a struct would reject whole files for the sake of one panel.
type value struct{ any }

func (v value) get(path ...string) value {
	for _, key := range path {
		v = value{v.fields()[key]}
	}
	return v
}

func (v value) fields() map[string]any {
	fields, _ := v.any.(map[string]any)
	return fields
}

func (v value) keys() []string { return slices.Sorted(maps.Keys(v.fields())) }

// size returns the number of values in v, including itself.
func (v value) size() int {
	size := 1
	for _, item := range v.items() {
		size += item.size()
	}
	for _, field := range v.fields() {
		size += value{field}.size()
	}
	return size
}

// bytes estimates the length of v as compact JSON.
func (v value) bytes() int {
	const punctuation = 3
	length := punctuation + len(v.text())
	for _, item := range v.items() {
		length += item.bytes()
	}
	for key, field := range v.fields() {
		length += len(key) + value{field}.bytes()
	}
	return length
}

func (v value) exists() bool { return v.any != nil }
func (v value) isTrue() bool { return v.text() == "true" }

// or returns v if it exists, and otherwise the fallback.
func (v value) or(fallback value) value {
	if v.exists() {
		return v
	}
	return fallback
}

func (v value) items() []value {
	list, _ := v.any.([]any)
	items := make([]value, len(list))
	for i, item := range list {
		items[i] = value{item}
	}
	return items
}

func (v value) at(i int) value {
	if list, _ := v.any.([]any); i < len(list) {
		return value{list[i]}
	}
	return value{}
}

// text returns a string, number or boolean as a string, and "" for anything else.
func (v value) text() string {
	switch v := v.any.(type) {
	case string:
		return v
	case float64:
		return formatNumber(v)
	case bool:
		return strconv.FormatBool(v)
	}
	return ""
}

// texts returns the non-empty strings of a list, or a single string as a list.
func (v value) texts() (texts []string) {
	for _, item := range append(v.items(), v) {
		if item.text() != "" {
			texts = append(texts, item.text())
		}
	}
	return texts
}

// number returns a finite number, which may be written as a string.
func (v value) number() (float64, bool) {
	n, err := strconv.ParseFloat(strings.TrimSpace(v.text()), 64)
	if err != nil || math.IsNaN(n) || math.IsInf(n, 0) {
		return 0, false
	}
	return n, true
}

func formatNumber(n float64) string { return strconv.FormatFloat(n, 'f', -1, 64) }
