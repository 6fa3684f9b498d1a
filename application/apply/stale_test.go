package apply_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	rules "github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

// replace applies a write of replacing samples.
func (s *scraped) replace(c outbound.Columns) {
	s.t.Helper()
	s.sequence++
	var f command.Frame
	f.EncodeWrite(none, c)
	s.verdict(f.Seal(at1(s.sequence)), command.Applied)
}

// TestStaleMarkersReplaceNoValue compares random writes with a model. Writes without KeepValues are those of logs
// below format level 4, whose markers still replace values.
func TestStaleMarkersReplaceNoValue(t *testing.T) {
	keys := []string{"m", `m{host="a"}`}
	property.Check(t, func(t *rapid.T) {
		s := newScraped(t)
		model := []map[int64]float64{{}, {}}
		for range rapid.IntRange(1, 8).Draw(t, "writes") {
			c := outbound.Columns{Rule: rules.KeepValues}
			if rapid.IntRange(0, 3).Draw(t, "level") == 0 {
				c.Rule = rules.Overwrite
			}
			for range rapid.IntRange(1, 5).Draw(t, "samples") {
				series, at := rapid.IntRange(0, 1).Draw(t, "series"), rapid.Int64Range(1, 4).Draw(t, "at")
				value := rapid.SampledFrom([]float64{1, 2, metric.StaleMarker}).Draw(t, "value")
				if !slices.Contains(c.Keys, keys[series]) {
					c.Keys = append(c.Keys, keys[series])
				}
				c.Series = append(c.Series, uint32(slices.Index(c.Keys, keys[series])))
				c.Timestamps, c.Values = append(c.Timestamps, at), append(c.Values, value)
				if _, taken := model[series][at]; !taken || !c.Rule.KeepsValues() || !metric.IsStale(value) {
					model[series][at] = value
				}
			}
			s.replace(c)
			if rapid.Bool().Draw(t, "flush") && s.machine.Cut(0) {
				if _, err := s.store.Flush(context.Background(), 0); err != nil {
					t.Fatal(err)
				}
			}
		}
		for series, samples := range model {
			var want []string
			for _, at := range slices.Sorted(maps.Keys(samples)) {
				want = append(want, fmt.Sprint(at, "=", samples[at]))
			}
			s.want(keys[series], want...)
		}
	})
}
