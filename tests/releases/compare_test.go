package releases

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// kindOf returns the placeholder in a recording for a value that varies between runs.
func kindOf(value any) string {
	switch v := value.(type) {
	case map[string]any:
		return "<object>"
	case []any:
		return "<list>"
	case json.Number:
		return "<number>"
	case string:
		if strings.HasPrefix(v, "<") { // already a placeholder
			return v
		}
		return "<string>"
	}
	return "<other>"
}

// merged returns what two responses to the same request have in common.
func merged(a, b any) any {
	switch first := a.(type) {
	case map[string]any:
		if second, is := b.(map[string]any); is {
			common := map[string]any{}
			for name, value := range first {
				if other, has := second[name]; has {
					common[name] = merged(value, other)
				}
			}
			return common
		}
	case []any:
		if second, is := b.([]any); is && len(second) == len(first) {
			common := make([]any, len(first))
			for i := range first {
				common[i] = merged(first[i], second[i])
			}
			return common
		}
	}
	if reflect.DeepEqual(a, b) {
		return a
	}
	return kindOf(a)
}

// Exit codes of the program.
const (
	exitFailed = 1
	exitUsage  = 2
)

// rejected reports whether the response rejects the request as invalid.
func (a response) rejected() bool {
	return a.status == exitUsage || a.status >= http.StatusBadRequest && a.status < http.StatusInternalServerError
}

// momentary are members whose value says how far a node or its program is, so that it is another one in each release.
var momentary = []string{
	"applied", "clock_offset_ms", "commit", "digests", "disk_free_bytes", "duration_ms", "epoch", "format_level",
	"goVersion", "index", "lag",
	"last_heard_ms", "samples_per_second", "samples_read", "slowest_ms", "term", "total_ms", "version",
	// These depend on the machine, or on the defaults of Prometheus' packages.
	"CWD", "GODEBUG", "GOGC", "GOMAXPROCS", "GOMEMLIMIT", "goroutineCount", "hostname", "yaml",
}

// lasting returns value without what no program can rely on: momentary values, and error messages, which may improve.
// Their kinds stay.
func lasting(value any, failed bool, within string) any {
	switch v := value.(type) {
	case map[string]any:
		for name, member := range v {
			_, text := member.(string)
			if !failed &&
				(slices.Contains(momentary, name) || name == "errorMessage" || name == "to" && within == "spans") ||
				failed && text && (name == "message" || name == "error" || name == "reason" && within == "errors") {
				v[name] = kindOf(member)
				continue
			}
			v[name] = lasting(member, failed, name)
		}
	case []any:
		for i := range v {
			v[i] = lasting(v[i], failed, within)
		}
	}
	return value
}

// lost calls report for each part of was that a program could use and that is lacks, with its path.
func lost(place string, was, is any, report func(place, difference string)) {
	switch before := was.(type) {
	case map[string]any:
		now, _ := is.(map[string]any)
		if now == nil {
			break
		}
		for _, name := range slices.Sorted(maps.Keys(before)) {
			if value, has := now[name]; has {
				lost(place+"."+name, before[name], value, report)
			} else {
				report(place+"."+name, "was "+encode(before[name])+", is gone")
			}
		}
		return
	case []any:
		now, _ := is.([]any)
		if len(now) != len(before) {
			break
		}
		for i := range before {
			lost(place+"["+strconv.Itoa(i)+"]", before[i], now[i], report)
		}
		return
	case json.Number:
		if now, is := is.(json.Number); is {
			a, _ := before.Float64()
			if b, _ := now.Float64(); a == b {
				return
			}
		}
	case string:
		if strings.HasPrefix(before, "<") && before == kindOf(is) {
			return
		}
	}
	if !reflect.DeepEqual(was, is) {
		report(place, "was "+encode(was)+", is "+encode(is))
	}
}

// compare calls report for what the current response lacks. A request that was rejected may now be accepted.
func compare(was, is response, report func(place, difference string)) {
	if was.rejected() && !is.rejected() && is.status < http.StatusInternalServerError && is.status != exitFailed {
		return
	}
	if was.status != is.status {
		report("status", fmt.Sprintf("was %d, is %d %s", was.status, is.status, encode(is.body)))
		return
	}
	if len(was.header) > 0 {
		lost("header", was.header, is.header, report)
	}
	if was.body != nil {
		lost("body", was.body, is.body, report)
	}
}

func TestCompare(t *testing.T) {
	f := func(was, is, want string) {
		t.Helper()
		a, err := parseResponse(was)
		if err != nil {
			t.Fatal(err)
		}
		b, err := parseResponse(is)
		if err != nil {
			t.Fatal(err)
		}
		var places []string
		compare(a, b, func(place, _ string) { places = append(places, place) })
		if got := strings.Join(places, " "); got != want {
			t.Errorf("%s and %s differ in %q, want %q", was, is, got, want)
		}
	}
	f(`200`, `200 {"X-New":"1"}`+"\n"+`{"new":1}`, "")
	f(`200 {"X-Old":"1"}`, `200 {"X-New":"1"}`, "header.X-Old")
	f("200\n"+`{"a":1,"b":[{"c":"<number>"},{"d":"<string>"}]}`,
		"200\n"+`{"a":1.0,"b":[{"c":7,"e":0},{"d":"x"}],"f":{}}`, "")
	f("200\n"+`{"a":1,"b":[{"c":"<number>"},{"d":"x"}],"e":null}`, "200\n"+`{"a":2,"b":[{"c":"7"},{}]}`,
		"body.a body.b[0].c body.b[1].d body.e")
	f("200\n"+`[1]`, "200\n"+`[1,2]`, "body")
	f("200\n"+`{"a":null}`, "200\n"+`{"a":{}}`, "body.a")
	f("200\n"+`{"a":{}}`, "200\n"+`{"a":null}`, "body.a")
	f("404\n"+`{"code":"a"}`, "404\n"+`{"code":"b"}`, "body.code")
	f("400", "200", "")
	f("400", "500", "status")
	f("400", "404", "status")
	f("200", "400", "status")
	f("2", "0", "")
	f("2", "1", "status")
	f("0", "2", "status")
}
