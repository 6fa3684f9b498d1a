package commands

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// seriesCountedMax bounds the series that a survey counts.
	seriesCountedMax = 1_000_000
	// namedMax bounds the metrics or tags that a summary lists.
	namedMax = 5
	// shownMax is how many samples --dry-run shows.
	shownMax = 10
)

// survey summarizes the contents of a file.
type survey struct {
	samples int
	metrics map[string]*span
	series  map[uint64]bool // by hash
	tags    map[string]bool
	known   map[metric.Series]*span // the series handles seen in a pass
	cutoffs metric.Cutoffs          // older samples can't be stored
	expired int                     // number of such samples
	closed  closedDays
	// conflicts counts the samples of a native export that differ from stored ones.
	conflicts int
	// escaped is the first tag that looks as export --spreadsheet writes a formula.
	escaped struct{ metric, key, value string }
}

// span is the time range of a metric's samples.
type span struct{ from, to metric.Timestamp }

// isExpired reports whether a sample is outside the retention.
func (s *survey) isExpired(one metric.Sample) bool {
	return (len(s.cutoffs.Rules) > 0 || one.Timestamp() < s.cutoffs.Default) &&
		one.Timestamp() < s.cutoffs.Of(one.Series().Name())
}

// cutoffs returns the retention cut-offs. If they cannot be fetched, no sample counts as expired.
func (s *session) cutoffs(ctx context.Context) metric.Cutoffs {
	var policy metric.RetentionPolicy
	response, err := fetchJSON[retentionResponse](ctx, s, client.Request{Path: "/cluster/retention"})
	now, errNow := s.now(ctx)
	if err == nil && errNow == nil {
		rules := []string{response.Default}
		for _, rule := range response.Rules {
			rules = append(rules, rule.Metric+"="+rule.Keep)
		}
		if read, err := metric.ParseRetentionPolicy("retention", strings.Join(rules, ",")); err == nil {
			policy = read
		}
		if before, err := metric.ParseTimestamp("size_cutoff", response.SizeCutoff); err == nil {
			policy.Trimmed = metric.Trimmed{Before: before, SparesForever: true}
		}
	}
	return policy.Cutoffs(metric.Timestamp(now.UnixMicro()))
}

func newSurvey(cutoffs metric.Cutoffs) *survey {
	return &survey{
		cutoffs: cutoffs, metrics: map[string]*span{}, series: map[uint64]bool{}, tags: map[string]bool{},
		known: map[metric.Series]*span{},
	}
}

func (s *survey) add(one metric.Sample) {
	at := s.known[one.Series()]
	if at == nil {
		at = s.addSeries(one)
	}
	s.samples++
	if s.isExpired(one) {
		s.expired++
	}
	at.from, at.to = min(at.from, one.Timestamp()), max(at.to, one.Timestamp())
}

// addSeries records a series.
func (s *survey) addSeries(one metric.Sample) *span {
	series := one.Series()
	name := series.Name().String()
	at := s.metrics[name]
	if at == nil {
		at = &span{from: one.Timestamp(), to: one.Timestamp()}
		s.metrics[strings.Clone(name)] = at
	}
	if len(s.series) < seriesCountedMax {
		s.series[series.KeyHash()] = true
	}
	for i := range series.Tags().Len() {
		tag := series.Tags().At(i)
		s.tags[tag.Key] = true
		plain, quoted := strings.CutPrefix(tag.Value, "'")
		if quoted && s.escaped.key == "" && show.SpreadsheetCell(plain) == tag.Value {
			s.escaped.metric = name
			s.escaped.key = tag.Key
			s.escaped.value = tag.Value
		}
	}
	if len(s.known) >= seriesCountedMax/10 {
		clear(s.known)
	}
	s.known[series] = at
	return at
}

// summary describes the contents of the file and what was skipped.
func (s *survey) summary(notes samplefile.Notes, known *comparison) string {
	parts := []string{plural(s.samples, "sample")}
	if unsent := known.same + s.expired + s.closed.skipped + s.conflicts; unsent > 0 {
		parts[0] = strconv.Itoa(s.samples-unsent) + " of " + parts[0]
	}
	if s.samples > 0 {
		series := pluralOf(len(s.series), "series", "series")
		if len(s.series) >= seriesCountedMax {
			series = "over " + series
		}
		parts[0] += " of " + abbreviate(sortedKeys(s.metrics)) + " in " + series
	}
	if known.same > 0 {
		parts = append(parts, strconv.Itoa(known.same)+" were stored already")
	}
	if known.differs > 0 {
		parts = append(parts, "other values than those that were stored at their times: "+strconv.Itoa(known.differs)+
			" (both count; --replace keeps only the file's)")
	}
	if known.replaced > 0 && s.closed.skipped == 0 {
		parts = append(parts, "replacing "+plural(known.replaced, "stored sample"))
	}
	if len(s.tags) > 0 {
		parts = append(parts, "tags: "+abbreviate(sortedKeys(s.tags)))
	}
	var left []string
	for _, l := range []struct {
		count int
		what  string
	}{{notes.Gaps, "without a value"}, {notes.Untimed, "without a time"}} {
		if l.count > 0 {
			left = append(left, plural(l.count, "row")+" "+l.what)
		}
	}
	if s.expired > 0 {
		left = append(left, plural(s.expired, "sample")+" outside the retention")
	}
	if notes.Strings > 0 {
		left = append(left, plural(notes.Strings, "text field"))
	}
	if len(notes.Ignored) > 0 {
		left = append(left, "the columns "+abbreviate(notes.Ignored)+" (--value or --tag imports them)")
	}
	if len(left) > 0 {
		parts = append(parts, "skipped: "+strings.Join(left, ", "))
	}
	if notes.Zone != "" {
		parts = append(parts, "times taken as "+notes.Zone)
	}
	if notes.Windows1252 {
		parts = append(parts, "text read as Windows-1252")
	}
	return show.Plain(strings.Join(parts, "; "))
}

// abbreviate lists the first namedMax names.
func abbreviate(names []string) string {
	if len(names) > namedMax {
		return strings.Join(names[:namedMax], ", ") + fmt.Sprintf(" and %d more", len(names)-namedMax)
	}
	return strings.Join(names, ", ")
}

// showFile prints the first samples of a file as parsed, and a summary.
func (s *session) showFile(ctx context.Context, in *input, o *importOptions) error {
	t, found := &show.Table{Columns: []string{"line", "time", "metric", "value", "tags"}}, newSurvey(s.cutoffs(ctx))
	found.closed.before = s.closedBefore(ctx)
	known := &comparison{}
	countClosed := func(index int, one samplefile.Sample) error {
		if at := one.At(metric.TimestampMax); !known.has(index) && !found.isExpired(at) {
			found.closed.skip(at.Timestamp())
		}
		return ctx.Err()
	}
	err := in.each(func(index int, one samplefile.Sample) error {
		at := one.At(in.modified)
		found.add(at)
		if index < shownMax {
			var tags []string
			for _, tag := range at.Series().Tags().All() {
				tags = append(tags, tag.Key+"="+strconv.Quote(tag.Value))
			}
			time := at.Timestamp().String()
			if !one.Timed() && in.stream {
				time = "when it is stored"
			}
			t.Add(one.Line, time, at.Series().Name().String(), strconv.FormatFloat(at.Value(), 'g', -1, 64),
				strings.Join(tags, ","))
		}
		return countClosed(index, one)
	})
	if err != nil {
		return err
	}
	if err := t.Text(s.stdout); err != nil {
		return err
	}
	if mode := o.modeOf(in); mode != importAll && (o.replace || found.closed.skipped > 0) {
		in.earlier = o.earlierRows(ctx, s, found)
		if known, err = s.compare(ctx, in, found, mode.replacement()); err != nil {
			s.notef("cannot tell what is stored already: %v", err)
			known = &comparison{}
		}
	}
	if known.same > 0 && found.closed.skipped > 0 { // Rows that are stored already are not rejected.
		found.closed.skipped = 0
		if err := in.each(countClosed); err != nil {
			return err
		}
	}
	if err := found.closed.err(); err != nil {
		s.notef("the import would report: %v", err)
	}
	return s.outf("would store %s", found.summary(in.Notes(), known))
}
