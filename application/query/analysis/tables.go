package analysis

import (
	"context"
	"errors"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var (
	_ outbound.TableSource = (*tables)(nil)
	_ outbound.TableSource = given{}
)

var errTooManyMetrics = fault.Newf(fault.Unprocessable, statement.ErrTooLarge.Code(),
	"there are more than %d metrics, too many to list as tables", metric.ListingMax)

// tables are the metrics that one statement reads.
type tables struct {
	reader      inbound.Queries
	promQL      outbound.PromQLEvaluator
	need        consistency.Requirement
	samplesRead int64
	warn        func(warnings []string) // may be nil
	schema      outbound.Omissions      // of tables and columns, which are listed for all time
}

// Warn implements outbound.TableSource.
func (t *tables) Warn(warnings []string) {
	if cause := t.schema.Cause(); cause != nil {
		warnings = append(slices.Clip(warnings), partialSchema+fault.From(cause).Message())
	}
	if t.warn != nil && len(warnings) > 0 {
		t.warn(warnings)
	}
}

const partialSchema = "metrics and tags that only archived days have may be missing: "

// explain returns the error of a statement. One that seems wrong may name what only omitted days have.
func (t *tables) explain(err error) error {
	cause := fault.From(t.schema.Cause())
	if kind := fault.KindOf(err); cause == nil || (kind != fault.Invalid && kind != fault.NotFound) {
		return err
	}
	return cause.WithKindAndMessage(cause.Kind(), fault.From(err).Message()+"; "+partialSchema+cause.Message())
}

// Metrics implements outbound.TableSource.
func (t *tables) Metrics(ctx context.Context) ([]string, error) {
	found, err := t.list(ctx, metric.ListingSpec{Kind: metric.ListMetrics, Limit: metric.ListingMax})
	if found.Truncated {
		return nil, errTooManyMetrics
	}
	return found.Items, err
}

// TagKeys implements outbound.TableSource.
func (t *tables) TagKeys(ctx context.Context, name metric.Metric) (keys []string, exists bool, err error) {
	found, err := t.list(ctx, metric.ListingSpec{Kind: metric.ListTagKeys, Metric: name, Limit: statement.TagsMax})
	switch {
	case err != nil:
		return nil, false, err
	case found.Truncated:
		return nil, false, statement.TooWide(name)
	case len(found.Items) > 0:
		return found.Items, true, nil
	}
	found, err = t.list(ctx, metric.ListingSpec{Kind: metric.ListMetrics, Metric: name, Limit: 1})
	return nil, len(found.Items) > 0, err
}

// HasTagValue implements outbound.TableSource.
func (t *tables) HasTagValue(ctx context.Context, name metric.Metric, key string, values []string) (bool, error) {
	matchers, err := metric.NewSelection([]metric.Matcher{{Key: key, Op: metric.MatchAnyOf, Values: values}})
	if err != nil {
		return false, err
	}
	found, err := t.list(ctx, metric.ListingSpec{Kind: metric.ListMetrics, Metric: name, Matchers: matchers, Limit: 1})
	return len(found.Items) > 0, err
}

// list lists tables or columns for all time, if need be without the archive.
func (t *tables) list(ctx context.Context, spec metric.ListingSpec) (inbound.Listed, error) {
	listed, err := t.listFor(ctx, spec, calendar.AllTime(), inbound.ListRequest{AllowPartial: true})
	t.schema.Add(listed.OmittedDays)
	return listed, err
}

// listFor completes req for a caller that reads only the samples in a range, and lists.
func (t *tables) listFor(
	ctx context.Context, spec metric.ListingSpec, r calendar.TimeRange, req inbound.ListRequest,
) (inbound.Listed, error) {
	listing, err := metric.NewListing(spec)
	if err != nil {
		return inbound.Listed{}, err
	}
	req.Listing = listing.Needing(r.From(), r.To())
	req.Requirement = t.need
	ctx, release := context.WithCancel(ctx) // a statement may need many listings, which must not all stay reserved
	defer release()
	return t.reader.ListSeries(ctx, req)
}

// Count implements outbound.TableSource.
func (t *tables) Count(ctx context.Context, selector rawdata.Selector) (int64, error) {
	return t.count(ctx, selector, aggregate.Request{})
}

// count counts the finite samples of a selection, with the options that req has.
func (t *tables) count(ctx context.Context, selector rawdata.Selector, req aggregate.Request) (_ int64, err error) {
	if req.Query, err = selector.Query(); err != nil {
		return 0, err
	}
	req.Aggregations = []aggregate.Aggregation{aggregate.Count}
	result, err := t.reader.Aggregate(ctx, inbound.AggregateRequest{Request: req, Requirement: t.need})
	if fault.KindOf(err) == fault.NotFound { // the metric was deleted while the statement ran
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	defer result.Release()
	if r := result.Read(); r.NextGroup() && r.NextWindow() {
		return int64(r.Values[0].Number), nil
	}
	return 0, nil
}

// Scan implements outbound.TableSource.
func (t *tables) Scan(selector rawdata.Selector) outbound.SampleScan {
	cursor := t.reader.Scan(inbound.ScanRequest{Selector: selector, Requirement: t.need})
	return &scan{tables: t, selector: selector, cursor: cursor}
}

// scan counts the samples of a cursor, and rejects a selection that has only native histograms.
type scan struct {
	tables    *tables
	selector  rawdata.Selector
	cursor    inbound.Cursor
	hasNumber bool // the selection is known to have a finite sample
}

// Next implements outbound.SampleScan.
func (s *scan) Next(ctx context.Context, use func(*rawdata.Series) error) (more bool, err error) {
	hasHistogram := false
	more, err = s.cursor.Next(ctx, func(series *rawdata.Series) error {
		s.tables.samplesRead += int64(series.Len())
		s.hasNumber = s.hasNumber || hasNumber(series)
		if !s.hasNumber && !hasHistogram {
			hasHistogram = rawdata.CountMarked([]rawdata.Series{*series}).Histograms > 0
		}
		return use(series)
	})
	if err == nil && hasHistogram && !s.hasNumber {
		err = s.tables.rejectHistograms(ctx, s.selector)
		s.hasNumber = err == nil
	}
	return more, err
}

// Aggregate implements outbound.TableSource.
func (t *tables) Aggregate(ctx context.Context, query aggregate.Request) (aggregate.Result, error) {
	query.RejectsHistograms = true
	result, err := t.reader.Aggregate(ctx, inbound.AggregateRequest{Request: query, Requirement: t.need})
	t.samplesRead += result.SamplesRead
	return result, err
}

// PromQL implements outbound.TableSource.
func (t *tables) PromQL(ctx context.Context, query statement.PromQL, use outbound.ResultFunc) ([]string, error) {
	read, warnings, err := t.promQL.Evaluate(ctx, query, t.need, use)
	t.samplesRead += read
	return warnings, err
}

// given is a table of samples that were read already, whatever its name. It can only be scanned.
type given statement.Samples

// TagKeys implements outbound.TableSource.
func (g given) TagKeys(context.Context, metric.Metric) (keys []string, exists bool, err error) {
	keys, err = statement.Samples(g).TagColumns()
	return keys, true, err
}

// Scan implements outbound.TableSource.
func (g given) Scan(rawdata.Selector) outbound.SampleScan { return g }

// Next implements outbound.SampleScan.
func (g given) Next(_ context.Context, use func(*rawdata.Series) error) (more bool, err error) {
	for i := range g.Series {
		if err := use(&g.Series[i]); err != nil {
			return false, err
		}
	}
	return false, nil
}

// Metrics implements outbound.TableSource.
func (given) Metrics(context.Context) ([]string, error) { return nil, errors.ErrUnsupported }

// HasTagValue implements outbound.TableSource.
func (given) HasTagValue(context.Context, metric.Metric, string, []string) (bool, error) {
	return false, errors.ErrUnsupported
}

// Count implements outbound.TableSource.
func (given) Count(context.Context, rawdata.Selector) (int64, error) { return 0, errors.ErrUnsupported }

// Aggregate implements outbound.TableSource.
func (given) Aggregate(context.Context, aggregate.Request) (aggregate.Result, error) {
	return aggregate.Result{}, errors.ErrUnsupported
}

// PromQL implements outbound.TableSource.
func (given) PromQL(context.Context, statement.PromQL, outbound.ResultFunc) ([]string, error) {
	return nil, errors.ErrUnsupported
}

// Warn implements outbound.TableSource. A plain scan has no warnings.
func (given) Warn([]string) {}
