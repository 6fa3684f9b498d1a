package metric_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

func TestIsExtended(t *testing.T) {
	f := func(key string, want bool) {
		t.Helper()
		series, err := metric.ParseSeriesKey(key)
		if err != nil {
			t.Fatalf("%.60q: %v", key, err)
		}
		if got := series.IsExtended(); got != want {
			t.Errorf("%.60q of %d bytes: IsExtended=%v, want %v", key, len(key), got, want)
		}
	}
	withTags := func(n int) string {
		var tags []string
		for i := range n {
			tags = append(tags, fmt.Sprintf(`k%03d="v"`, i))
		}
		return "m{" + strings.Join(tags, ",") + "}"
	}
	withBytes := func(n int) string { return `m{k="` + strings.Repeat("v", n-len(`m{k=""}`)) + `"}` }
	f(strings.Repeat("n", 255), false)
	f(strings.Repeat("n", 256), true)
	f("m{"+strings.Repeat("k", 255)+`="v"}`, false)
	f("m{"+strings.Repeat("k", 256)+`="v"}`, true)
	f(withTags(64), false)
	f(withTags(65), true)
	f(withTags(metric.TagsMax), true)
	f(withBytes(8192), false)
	f(withBytes(8193), true)
	f(withBytes(metric.SeriesKeyBytesMax), true)
	f("m{k=\"é\t\r\n\"}", false)
	for _, control := range []string{"\x00", "\x1b", "\x7f", "\u0085"} {
		f(`m{k="a`+control+`"}`, true)
	}
}

func TestClusterStateIsNotWritable(t *testing.T) {
	for text, want := range map[string]bool{
		"__rules__": true, "__alerts__": true, "__notices__": true, "__notifications__": true, "__scrapes__": true,
		"ALERTS": false, metric.ExemplarsName: false, "__mine__": false,
	} {
		name, err := metric.New(text)
		if err != nil {
			t.Fatal(err)
		}
		if err := name.CheckWritable(); (err != nil) != want {
			t.Errorf("%s: CheckWritable=%v, want an error: %v", text, err, want)
		}
	}
}
