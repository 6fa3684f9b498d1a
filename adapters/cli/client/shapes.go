package client

import (
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
)

// shape reports whether a successful response is that of the API, in any release. It may read the start of the body.
// It requires no header, since proxies may remove them.
type shape func(resp *http.Response, body io.Reader) bool

const (
	typeCSV     = "text/csv"
	typeParquet = "application/vnd.apache.parquet"
)

// shapes has the responses to the requests of all commands. The first row counts whose path is a prefix of the
// request's. An empty method stands for any.
var shapes = []struct {
	method, path string
	shape        shape
}{
	{http.MethodDelete, "/cluster/nodes/", either(noContent, object("replicas"))},
	{http.MethodDelete, "/metrics/", either(noContent, object("selectors"))},
	{"", "/cluster/archive", object("role", "days")},
	{http.MethodDelete, "/", noContent},

	{"", "/api/v1/admin/", either(noContent, object("data"))},
	{"", "/api/v1/write", isNoPage}, // Other stores respond with 200 or 204.
	{"", "/api/v1/", object("data")},
	{"", "/api/v2/", begins("[")},

	{"", "/cluster/backup", file("application/x-tar")},
	{"", "/cluster/flush", object("flushed")},
	{"", "/cluster/nodes", object("role")},
	{"", "/cluster/rebalance", object("moves")},
	{http.MethodPost, "/cluster/retention/confirm", noContent},
	{"", "/cluster/retention/", object("cluster_time", "samples", "exact")},
	{"", "/cluster/retention", object("default")},
	{"", "/cluster/upgrade", object("format_level")},
	{"", "/cluster/verify", object("equal", "shards")},
	{"", "/cluster", object("cluster_id", "nodes", "format_level")},

	{"", "/aggregate", object("metric", "results", "aggregations", "groups", "windows")},
	{"", "/alerts/test", object("receivers")},
	{"", "/dashboards", object("dashboards", "charts", "panels")},
	{"", "/health", object("node_id")},
	{"", "/import", object("stored", "added", "present")},
	{"", "/metrics", object("metric_name", "stored")},
	{"", "/queries", object("running")},
	{"", "/readyz", begins("ready")},
	{http.MethodGet, "/rules/", file("application/yaml")},
	{"", "/rules", object("files", "groups", "complete")},
	{"", "/samples", file("application/x-ndjson", typeCSV, typeParquet, "application/vnd.raftmetrics.samples")},
	{"", "/series", object("metrics", "series", "tag_keys", "tag_values", "truncated")},
	{"", "/sql", either(file(typeCSV, typeParquet, "application/vnd.apache.arrow.stream"), begins("["))},
	{"", "/tokens", object("tokens")},
}

func (r Request) shape() shape {
	for _, s := range shapes {
		if (s.method == "" || s.method == r.Method) && strings.HasPrefix(r.Path, s.path) {
			return s.shape
		}
	}
	return isNoPage
}

func either(first, second shape) shape {
	return func(resp *http.Response, body io.Reader) bool { return first(resp, body) || second(resp, body) }
}

func noContent(resp *http.Response, _ io.Reader) bool { return resp.StatusCode == http.StatusNoContent }

func isNoPage(resp *http.Response, _ io.Reader) bool { return mediaType(resp) != "text/html" }

// object is the shape of a JSON object with at least one of some members.
func object(members ...string) shape {
	return func(_ *http.Response, body io.Reader) bool {
		d := json.NewDecoder(body)
		if first, err := d.Token(); err != nil || first != json.Delim('{') {
			return false
		}
		for {
			token, _ := d.Token() // An error is no name.
			name, isName := token.(string)
			if slices.Contains(members, name) {
				return true
			}
			if !isName || d.Decode(new(json.RawMessage)) != nil {
				return false
			}
		}
	}
}

func begins(prefix string) shape {
	return func(_ *http.Response, body io.Reader) bool { return readStart(body, len(prefix)) == prefix }
}

// file is the shape of content with one of some types. Without a type, it must be neither empty nor HTML.
func file(types ...string) shape {
	return func(resp *http.Response, body io.Reader) bool {
		if media := mediaType(resp); media != "" {
			return slices.Contains(types, media)
		}
		const sniffedBytes = 512
		start := readStart(body, sniffedBytes)
		return start != "" && !strings.HasPrefix(http.DetectContentType([]byte(start)), "text/html")
	}
}

func readStart(body io.Reader, bytes int) string {
	start, _ := io.ReadAll(io.LimitReader(body, int64(bytes))) // rereader keeps the error.
	return string(start)
}
