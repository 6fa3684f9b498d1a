package parquet

import (
	"fmt"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// The classifiers here let statements select and group series with Go's matchers: DuckDB's regular expressions differ.
// The GoString of each has everything on which its results depend, for statement.key.

var (
	_ engine.Classifier = (*grouper)(nil)
	_ engine.Classifier = metricSet(nil)
)

// rejected is the class of what is not selected.
const rejected = -1

// groupsBytesMax bounds the groups of one grouper.
const groupsBytesMax = 8 << 20

// metricSet selects metrics by their names, which ascend.
type metricSet []string

func (s metricSet) Classify(name string) (int64, error) {
	if _, has := slices.BinarySearch(s, name); !has {
		return rejected, nil
	}
	return 0, nil
}

// grouper gives the encoded tags of a matching series the number of its group, which is 0 without groupBy.
type grouper struct {
	matchers  metric.Matchers
	groupBy   []string
	groupsMax int

	groups  [][]string // the values of groupBy, by number
	bytes   int
	numbers map[string]int64
	tags    []metric.Tag // of the current series
	key     []byte
}

func (g *grouper) GoString() string { return fmt.Sprintf("%q %q", g.matchers.List(), g.groupBy) }

// isFull reports whether there are too many groups, so that series may have been rejected.
func (g *grouper) isFull() bool { return len(g.groups) > g.groupsMax || g.bytes > groupsBytesMax }

func (g *grouper) Classify(tags string) (_ int64, err error) {
	switch {
	case g.matchers.IsZero() && len(g.groupBy) == 0:
		return 0, nil
	case g.isFull():
		return rejected, nil
	}
	if g.tags, err = appendTags(g.tags[:0], tags); err != nil || !g.matchers.MatchFunc(g.valueOf) {
		return rejected, err
	}
	if len(g.groupBy) == 0 {
		return 0, nil
	}
	return g.number(), nil
}

func (g *grouper) valueOf(key string) (string, bool) {
	for _, tag := range g.tags {
		if tag.Key == key {
			return tag.Value, true
		}
	}
	return "", false
}

func (g *grouper) number() int64 {
	const separator, groupBytes = "\xff", 64 // UTF-8 has no such byte
	g.key = g.key[:0]
	for _, key := range g.groupBy {
		value, _ := g.valueOf(key)
		g.key = append(append(g.key, value...), separator...)
	}
	number, known := g.numbers[string(g.key)]
	if known {
		return number
	}
	if g.numbers == nil {
		g.numbers = map[string]int64{}
	}
	key := string(g.key)
	g.numbers[key] = int64(len(g.groups))
	g.groups = append(g.groups, strings.Split(strings.TrimSuffix(key, separator), separator))
	g.bytes += groupBytes + len(key) + len(g.groupBy)*stringBytes
	return g.numbers[key]
}
