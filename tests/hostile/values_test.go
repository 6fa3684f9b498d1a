package hostile

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

const (
	hugeBytes     = 192 << 10
	hugePathBytes = 16 << 10 // a longer path reaches no endpoint
	errorBytesMax = 14 << 10 // JSON writes a control character as six bytes
	// A request may allocate baseBytes, which includes the node's background work, and copiesMax times its value.
	baseBytes = 8 << 20
	copiesMax = 100
)

// hugeValue repeats a unit between a prefix and a suffix.
type hugeValue struct{ prefix, unit, suffix string }

// hugeValues are a word, a number, lists, a pattern, text that grows when it is quoted, and wrong selectors.
var hugeValues = []hugeValue{
	{unit: "x"},
	{unit: "9"},
	{unit: ","},
	{unit: "|"},
	{unit: "."},
	{unit: "\x01"},
	{`{a=~"(`, "x", `"}`},
	{`{a=~"`, ".", `"}`},
}

func (v hugeValue) text(bytes int) string { return v.prefix + strings.Repeat(v.unit, bytes) + v.suffix }

func (v hugeValue) sql() string {
	return fmt.Sprintf("'%s' || repeat('%s', %d) || '%s'", v.prefix, v.unit, hugeBytes, v.suffix)
}

// tagParameters are the names that the description has as one object.
var tagParameters = []string{"tag.host", "not.host", "match.host"}

// companions are the parameters without which another one is rejected before it is parsed.
var companions = map[string]map[string]string{
	"fill": {"window": "1h"}, "hold": {"agg": "time_avg"}, "key": {"list": "tag_values"},
}

// TestHugeValues sends huge values in each parameter of the API and each argument of SQL's table functions.
func TestHugeValues(t *testing.T) {
	_, c := start(t)
	description, err := openapi3.NewLoader().
		LoadFromData([]byte(expect(t, c, http.StatusOK, "GET", "/openapi.yaml", "").Body))
	if err != nil {
		t.Fatal(err)
	}
	expect(t, c, http.StatusCreated, "POST", "/metrics", `{"metric_name":"cpu_usage","value":1,"tags":{"host":"a"}}`)
	m := &meter{t: t, client: c, values: hugeValues}
	if !tier.IsLong() {
		m.values = hugeValues[:1]
	}
	m.allocated()
	for _, value := range m.values {
		for _, call := range tableCalls() {
			m.check(fmt.Sprintf("%s with %q", call, value), apiRequest{
				method: "POST", path: "/sql", header: []string{"Content-Type", "application/sql"},
				body: "FROM " + strings.Replace(call, "?", value.sql(), 1),
			})
		}
	}
	for _, path := range description.Paths.InMatchingOrder() {
		item := description.Paths.Value(path)
		for method, o := range item.Operations() {
			m.checkOperation(operation{method, path, slices.Concat(item.Parameters, o.Parameters), o.RequestBody})
		}
	}
	t.Logf("%d requests", m.requests)
}

// tableCalls returns a call for each argument, with ? in its place.
func tableCalls() []string {
	calls := []string{
		"aggregate(?)", "promql(?)", "promql('up', ?)",
		"promql('up', ?, now(), 60)", "promql('up', now(), ?, 60)", "promql('up', now(), now(), ?)",
	}
	for _, name := range slices.Concat(params.OfAggregate, tagParameters) {
		arguments := []string{"'cpu_usage'", strconv.Quote(strings.TrimSuffix(name, params.Repeatable)) + " := ?"}
		for other, value := range companions[name] {
			arguments = append(arguments, fmt.Sprintf("%q := '%s'", other, value))
		}
		calls = append(calls, "aggregate("+strings.Join(arguments, ", ")+")")
	}
	return calls
}

type operation struct {
	method, path string
	parameters   openapi3.Parameters
	body         *openapi3.RequestBodyRef
}

type apiRequest struct {
	method, path, body string
	header             []string
}

// request returns the operation's example, with another value for one parameter.
func (o operation) request(in, name, value string) apiRequest {
	r := apiRequest{method: o.method, path: o.path}
	query := url.Values{}
	set := func(in, name, value string) {
		switch in {
		case openapi3.ParameterInPath:
			r.path = strings.Replace(r.path, "{"+name+"}", url.PathEscape(value), 1)
		case openapi3.ParameterInHeader:
			r.header = append(r.header, name, url.QueryEscape(value))
		default:
			query.Set(name, value)
		}
	}
	set(in, name, value)
	for _, ref := range o.parameters {
		p := ref.Value
		example := ""
		if p.Example != nil {
			example = strings.Trim(fmt.Sprint(p.Example), "[]")
		}
		if other := cmp.Or(companions[name][p.Name], example); other != "" && p.Name != name {
			set(p.In, p.Name, other)
		}
	}
	r.path += "?" + query.Encode()
	if o.body == nil || strings.HasPrefix(o.path, "/cluster") { // those examples name other machines
		return r
	}
	contentType := slices.Min(slices.Collect(maps.Keys(o.body.Value.Content)))
	r.header = append(r.header, "Content-Type", contentType)
	switch example := o.body.Value.Content[contentType].Example.(type) {
	case nil:
	case string:
		r.body = example
	default:
		text, _ := json.Marshal(example) // it was decoded from JSON
		r.body = string(text)
	}
	return r
}

// meter checks what requests cost a node.
type meter struct {
	t        *testing.T
	client   *node.Client
	total    float64 // bytes that the node has allocated
	values   []hugeValue
	requests int
}

func (m *meter) checkOperation(o operation) {
	for _, ref := range o.parameters {
		p := ref.Value
		names := []string{p.Name}
		bytes := hugeBytes
		if p.In == openapi3.ParameterInPath {
			bytes = hugePathBytes
		}
		if p.Name == "tags" {
			names = tagParameters
			for _, prefix := range []string{"tag.", "unknown"} {
				m.check(o.path+" with a huge name", o.request(p.In, prefix+strings.Repeat("x", bytes), "a"))
			}
		}
		for _, name := range names {
			for _, value := range m.values {
				what := fmt.Sprintf("%s %s with %s=%q", o.method, o.path, name, value)
				m.check(what, o.request(p.In, name, value.text(bytes)))
			}
		}
	}
}

func (m *meter) check(what string, r apiRequest) {
	m.requests++
	got, err := m.client.Do(m.t.Context(), r.method, r.path, r.body, r.header...)
	if err != nil {
		m.t.Fatalf("%s: %.200v", what, err)
	}
	if got.Status == http.StatusInternalServerError ||
		(got.Status >= http.StatusBadRequest && len(got.Body) > errorBytesMax) {
		m.t.Errorf("%s: %d with %d bytes: %.150s", what, got.Status, len(got.Body), got.Body)
	}
	if allocated := m.allocated(); allocated > baseBytes+copiesMax*hugeBytes {
		m.t.Errorf("%s: allocated %d MiB for %d %.100s", what, allocated>>20, got.Status, got.Body)
	}
}

var allocatedTotal = regexp.MustCompile(`\ngo_memstats_alloc_bytes_total (\S+)`)

// allocated returns the bytes that the node has allocated since the last call.
func (m *meter) allocated() int {
	found := allocatedTotal.FindStringSubmatch(expect(m.t, m.client, http.StatusOK, "GET", "/metrics", "").Body)
	if found == nil {
		m.t.Fatal("the node does not report its allocations")
	}
	total, err := strconv.ParseFloat(found[1], 64)
	if err != nil {
		m.t.Fatal(err)
	}
	since := total - m.total
	m.total = total
	return int(since)
}
