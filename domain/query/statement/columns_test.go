package statement_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

func TestTagColumns(t *testing.T) {
	series := func(keys ...string) rawdata.Series {
		t.Helper()
		var tags []metric.Tag
		for _, key := range keys {
			tags = append(tags, metric.Tag{Key: key, Value: "v"})
		}
		name, err := metric.New("cpu")
		if err != nil {
			t.Fatal(err)
		}
		set, err := metric.NewTags(tags)
		if err != nil {
			t.Fatal(err)
		}
		s, err := metric.NewSeries(name, set)
		if err != nil {
			t.Fatal(err)
		}
		return rawdata.Series{Series: s}
	}
	found := []rawdata.Series{series("host", "zone"), series(), series("az", "host")}
	if got, err := tagColumns(found); !slices.Equal(got, []string{"az", "host", "zone"}) || err != nil {
		t.Errorf("%q, %v, want each key once, ascending", got, err)
	}
	found = nil
	for i := range statement.TagsMax {
		found = append(found, series(fmt.Sprintf("k%04d", i)))
	}
	if got, err := tagColumns(found); len(got) != statement.TagsMax || err != nil {
		t.Errorf("%d columns, %v, want %d", len(got), err, statement.TagsMax)
	}
	if _, err := tagColumns(append(found, series("more"))); !errors.Is(err, statement.ErrTooWide) {
		t.Errorf("%v, want %v", err, statement.ErrTooWide)
	}
}

func tagColumns(found []rawdata.Series) ([]string, error) {
	return statement.Samples{Series: found}.TagColumns()
}
