package analysis

import (
	"context"
	"errors"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const (
	// pageSamples is the size that pages are planned for: 16 MiB, a quarter of what the queries of a node with 512 MiB
	// may hold.
	pageSamples = 1 << 20
	// pageHours is how long a page should be at least. Storage decodes whole chunks of a series, so pages with a few
	// samples each of very many series would decode every chunk many times.
	pageHours = 4
	// retryParts is the number of parts into which a page is split if it turns out not to fit into memory.
	retryParts = 4

	hour = 3600 * 1_000_000
)

// planWidths are the windows in which samples are counted: the first one of which the range does not have too many.
// Hourly rollups serve all of them.
var planWidths = []int64{hour, 24 * hour, 30 * 24 * hour, 3650 * 24 * hour}

// scan splits a selector into parts until each is a page, and reads these one at a time. It uses only queries that
// nodes of all releases know.
type scan struct {
	tables  *tables
	pending []part // in reverse order. They do not overlap, and cover all that is not read yet
}

// part selects some of a scan's samples.
type part struct {
	selector rawdata.Selector
	planned  bool // it is expected to fit into a page
}

// Next implements outbound.SampleScan.
func (s *scan) Next(ctx context.Context, use func(*rawdata.Series) error) (more bool, err error) {
	for len(s.pending) > 0 {
		next := s.pending[len(s.pending)-1]
		s.pending = s.pending[:len(s.pending)-1]
		var parts []part
		if next.planned {
			parts, err = s.read(ctx, next.selector, use)
		} else {
			parts, err = s.plan(ctx, next.selector)
		}
		if err != nil || len(parts) == 0 {
			break
		}
		slices.Reverse(parts)
		s.pending = append(s.pending, parts...)
	}
	return len(s.pending) > 0, err
}

// read passes a page to use, or returns smaller parts to read in its place. Counts do not predict the size of every
// page: they ignore NaNs, native histograms, the memory of series, and bursts within a window.
func (s *scan) read(ctx context.Context, selector rawdata.Selector, use func(*rawdata.Series) error) ([]part, error) {
	query, err := rawdata.NewQuery(selector)
	if err != nil {
		return nil, err
	}
	request := inbound.SamplesRequest{Query: query, Requirement: s.tables.need}
	result, release, err := s.tables.reader.Samples(ctx, request)
	if err != nil {
		return s.splitAfter(ctx, selector, err)
	}
	defer release()
	s.tables.samplesRead += int64(result.Len())
	for i := range result[0] {
		if err := use(&result[0][i]); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// splitAfter splits a page that could not be read because it is too large. Otherwise it returns the failure.
func (s *scan) splitAfter(ctx context.Context, selector rawdata.Selector, failure error) ([]part, error) {
	if fault.KindOf(failure) != fault.Unprocessable {
		return nil, failure
	}
	parts, err := s.splitBySeries(ctx, selector, retryParts)
	if err != nil || len(parts) > 0 {
		return parts, err
	}
	from, to := selector.Range.From(), selector.Range.To()
	if from == to {
		return nil, failure
	}
	return splitAt(selector, evenCuts(from, to+1, retryParts))
}

// plan returns the parts of a selector, at least one.
func (s *scan) plan(ctx context.Context, selector rawdata.Selector) ([]part, error) {
	counts, err := s.count(ctx, selector)
	if err != nil {
		return nil, err
	}
	most := s.tables.pageSamples
	var hourly int64
	for _, c := range counts {
		hourly = max(hourly, c.samples/(int64(c.end-c.start)/hour))
	}
	if hourly > most {
		parts, err := s.splitBySeries(ctx, selector, int(ceilDiv(hourly*pageHours, most)))
		if err != nil || len(parts) > 0 {
			return parts, err
		}
	}
	var cuts []metric.Timestamp
	var filled int64
	for _, c := range counts {
		if filled > 0 && filled+c.samples > most {
			cuts, filled = append(cuts, c.start), 0
		}
		filled += c.samples
		from, end := max(c.start, selector.Range.From()), min(c.end, selector.Range.To()+1)
		cuts = append(cuts, evenCuts(from, end, ceilDiv(c.samples, most))...)
	}
	return splitAt(selector, cuts)
}

// count counts samples in the narrowest windows that a query allows.
func (s *scan) count(ctx context.Context, selector rawdata.Selector) (counts []windowCount, err error) {
	for _, width := range planWidths {
		counts, err = s.tables.countBy(ctx, selector, width)
		if !errors.Is(err, aggregate.ErrTooManyWindows) {
			break
		}
	}
	return counts, err
}

// evenCuts returns the times that split [from, end) into n equal spans, or into fewer if it is too short.
func evenCuts(from, end metric.Timestamp, n int64) (cuts []metric.Timestamp) {
	step := metric.Timestamp(ceilDiv(int64(end-from), n))
	for at := from + step; at < end; at += step {
		cuts = append(cuts, at)
	}
	return cuts
}

func ceilDiv(a, b int64) int64 { return (a + b - 1) / b }

// splitAt splits a selector into pages, each but the first of which begins at one of cuts.
func splitAt(selector rawdata.Selector, cuts []metric.Timestamp) (parts []part, err error) {
	from := selector.Range.From()
	for _, end := range append(cuts, selector.Range.To()+1) {
		to := end - 1
		if selector.Range, err = aggregate.NewTimeRange(&from, &to); err != nil {
			return nil, err
		}
		parts, from = append(parts, part{selector: selector, planned: true}), end
	}
	return parts, nil
}

// splitBySeries splits a selector into about n parts by the values of one tag. It returns none if no tag can do that.
func (s *scan) splitBySeries(ctx context.Context, selector rawdata.Selector, n int) (parts []part, err error) {
	matchers := selector.Matchers.List()
	if len(matchers) >= metric.MatchersMax-metric.PartMatchersMax {
		return nil, nil
	}
	key, values, err := s.splittingTag(ctx, selector, n)
	if err != nil || len(values) < 2 {
		return nil, err
	}
	splits := []metric.Matcher{{Key: key, Op: metric.MatchPattern, Values: []string{""}}} // series without the tag
	for some := range slices.Chunk(values, min(max(1, len(values)/n), metric.ShortValuesMax)) {
		splits = append(splits, metric.Matcher{Key: key, Op: metric.MatchAnyOf, Values: some})
	}
	for _, split := range splits {
		if selector.Matchers, err = metric.NewSelection(append(matchers, split)); err != nil {
			return nil, err
		}
		parts = append(parts, part{selector: selector})
	}
	return parts, nil
}

// splittingTag returns a tag that has at least n values in the selected series, or else the one with the most.
func (s *scan) splittingTag(ctx context.Context, of rawdata.Selector, n int) (key string, values []string, err error) {
	spec := metric.ListingSpec{Kind: metric.ListTagKeys, Metric: of.Metric, Matchers: of.Matchers}
	keys, err := s.tables.listFor(ctx, spec, of.Range)
	if err != nil {
		return "", nil, err
	}
	spec.Kind, spec.Limit = metric.ListTagValues, metric.ListingMax
	for _, spec.Key = range keys.Items {
		found, err := s.tables.listFor(ctx, spec, of.Range)
		if err != nil {
			return "", nil, err
		}
		if !found.Truncated && len(found.Items) > len(values) {
			key, values = spec.Key, found.Items
		}
		if len(values) >= n {
			break
		}
	}
	return key, values, nil
}
