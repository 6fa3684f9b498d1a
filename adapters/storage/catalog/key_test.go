package catalog_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// TestExactlyCanonicalKeysAreDefined tries keys at each limit, and every change of one byte in some others.
func TestExactlyCanonicalKeysAreDefined(t *testing.T) {
	c := catalog.New(0)
	f := func(key string) {
		t.Helper()
		_, want := metric.ParseSeriesKey(key)
		plan, err := c.Prepare([]string{key}, nil, outbound.SeriesLimits{}, nil)
		if fmt.Sprint(err) != fmt.Sprint(want) {
			t.Fatalf("%q: %v, want %v", key, err, want)
		}
		if err == nil {
			c.Define(plan)
			if got := c.Series().Series(plan.IDs()[0]).Key(); got != key {
				t.Fatalf("defined %q, want %q", got, key)
			}
		}
	}
	for _, key := range []string{`m`, `m{a="x",b="é"}`, `m\{{a\,="\""}`} {
		for i := range len(key) {
			f(key[:i])
			f(key[:i] + key[i+1:])
			for b := range 256 {
				f(key[:i] + string([]byte{byte(b)}) + key[i:])
				f(key[:i] + string([]byte{byte(b)}) + key[i+1:])
			}
		}
	}
	for excess := range 2 {
		name := strings.Repeat("n", metric.NameBytesMax+excess)
		f(name)
		f(`m{` + name + `="x"}`)
		f(`m{a="` + strings.Repeat("x", metric.SeriesKeyBytesMax-len(`m{a=""}`)+excess) + `"}`)
		var tags []string
		for i := range metric.TagsMax + excess {
			tags = append(tags, fmt.Sprintf(`t%03d="x"`, i))
		}
		f("m{" + strings.Join(tags, ",") + "}")
	}
}
