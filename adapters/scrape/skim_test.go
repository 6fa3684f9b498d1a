package scrape

import (
	"bytes"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/config"
	"github.com/prometheus/prometheus/discovery/targetgroup"
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

// listAppender records what is appended, without metadata.
type listAppender struct {
	nopStorage
	lines []string
}

func (l *listAppender) Append(
	_ storage.SeriesRef, ls labels.Labels, _, at int64, v float64, _ *histogram.Histogram, fh *histogram.FloatHistogram,
	o storage.AOptions,
) (storage.SeriesRef, error) {
	l.lines = append(l.lines, fmt.Sprint(ls, at, math.Float64bits(v), fh, o.Exemplars))
	return 1, nil
}

// someTarget returns a target of a job with a setting.
func someTarget(t *testing.T, setting, address string) *activeTarget {
	t.Helper()
	logger := slog.New(slog.DiscardHandler)
	c, err := config.Load("scrape_configs: [{job_name: a, "+setting+"}]", logger)
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]*activeTarget{}
	group := &targetgroup.Group{Targets: []model.LabelSet{{model.AddressLabel: model.LabelValue(address)}}}
	j := &job{config: c.ScrapeConfigs[0]}
	if err := findTargets(j, []*targetgroup.Group{group}, all, &target.Report{}); err != nil {
		t.Fatal(err)
	}
	for _, f := range all {
		return f
	}
	t.Fatal("there is no target")
	return nil
}

// TestSkimMatchesParser reads responses that differ slightly from the previous one, or only in their values, in both
// ways.
func TestSkimMatchesParser(t *testing.T) {
	t.Parallel()
	var targets []*activeTarget
	for _, setting := range []string{
		"", "sample_limit: 3", "convert_classic_histograms_to_nhcb: true",
		"metric_relabel_configs: [{source_labels: [__name__], regex: a, action: drop}]",
	} {
		targets = append(targets, someTarget(t, setting, "127.0.0.1:1"))
	}
	lines := []string{
		"up V", `a{b="1",} V`,
		"a V", `a{b="1"} V`, `a {b="2"} V`, "ab V", `{"a.b"} V`, `c{d="# \n"} V`, "e  V", "# HELP a A.",
		"# TYPE a gauge", "# TYPE a none", "#", "", "# EOF",
		"# TYPE h histogram\n" + `h_bucket{le="+Inf"} 1` + "\nh_sum V\nh_count 1",
	}
	odd := []string{
		"", "1 1000", "1 ", " 1", "1\r", "1_0", "0x1p2", "0x10", "1e999", "-0", "+Inf", "inf", "nan", "-NaN", ".5",
		"1.", "007", "1e", "9007199254740993", `1 # {a="b"} 1`,
	}
	skims := 0
	property.Check(t, func(t *rapid.T) {
		one := func(of []string) string { return rapid.SampledFrom(of).Draw(t, "one") }
		seldom := func() bool { return rapid.IntRange(0, 15).Draw(t, "seldom") == 7 }
		f, caches := rapid.SampledFrom(targets).Draw(t, "target"), [2]*cache{newCache(), newCache()}
		shape, open := rapid.SliceOfNDistinct(rapid.SampledFrom(lines), 1, 5, rapid.ID).
			Draw(t, "lines"), rapid.Bool().Draw(t, "OpenMetrics")
		for range 14 {
			if seldom() {
				at := rapid.IntRange(0, len(shape)-1).Draw(t, "at")
				shape = slices.Insert(slices.Delete(shape, at, at+rapid.IntRange(0, 1).Draw(t, "less")),
					rapid.IntRange(0, at).Draw(t, "to"), one(lines))
			}
			body, contentType := strings.Join(shape, "\n")+"\n", "text/plain"
			if open != seldom() {
				body, contentType = body+"# EOF\n", "application/openmetrics-text"
			}
			if seldom() {
				body = body[:rapid.IntRange(1, len(body)).Draw(t, "cut")]
			}
			for strings.Contains(body, "V") {
				v := one([]string{strconv.FormatUint(rapid.Uint64().Draw(t, "whole"),
					10), fmt.Sprint(rapid.Float64().Draw(t, "number"))})
				if seldom() {
					v = one(odd)
				}
				body = strings.Replace(body, "V", v, 1)
			}
			caches[1].shape = 0
			if got, want := readWith(f, caches[0], body, contentType), readWith(f, caches[1], body,
				contentType); got != want {
				t.Fatalf("%q as %s gives\n%s\nwant\n%s", body, contentType, got, want)
			}
			if caches[0].skimmed {
				skims++
			}
		}
	})
	if skims == 0 {
		t.Error("no response was skimmed")
	}
}

// readWith returns all effects of reading a response.
func readWith(f *activeTarget, c *cache, body, contentType string) string {
	l, to := newLoop(New(Config{Logger: slog.New(slog.DiscardHandler)}), f), &listAppender{}
	l.cache, l.body = c, bytes.NewBufferString(body)
	_, counts, _, err := l.read(func(bool) storage.AppenderV2 {
		to = &listAppender{}
		return to
	}, 5000, contentType, nil)
	slices.Sort(to.lines)
	return fmt.Sprint(to.lines, counts.scraped, counts.kept, counts.added, counts.rejected, counts.rejection, err,
		err == nil && c.reports != 0)
}
