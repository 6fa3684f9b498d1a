package process

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/raftmetrics/raftmetrics/adapters/admit"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/ports/confirmed"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// openScansMax bounds the unfinished scans of a process. No statement that fits into statement.TextBytesMax needs as
// many.
const openScansMax = 10_000

// scanBytesMax bounds the selections that these scans hold.
const scanBytesMax = 32 << 20

// errExited marks errors on the pipes to a process, which mean that it has exited.
var errExited = errors.New("the process has ended")

// session serves the requests of a process.
type session struct {
	from   *wire.RequestReader
	to     *wire.Writer
	source outbound.TableSource
	ticket *admit.Ticket // for the patterns that the statement computes

	scans     map[int]openScan
	scanBytes int // of their selections

	warnings atomic.Pointer[[]string]
}

type openScan struct {
	outbound.SampleScan
	bytes  int
	weight int64
}

// run serves requests until the statement has ended, and returns its outcome. Its errors are errExited, those of
// source, and those of invalid requests.
func (c *session) run(ctx context.Context) (*wire.Outcome, error) {
	for {
		request, err := c.from.Receive()
		switch {
		case fault.KindOf(err) == fault.Invalid:
			return nil, err
		case err != nil:
			return nil, errExited
		case request.Done != nil:
			return request.Done, nil
		}
		response, err := c.serve(ctx, &request)
		if err != nil {
			return nil, err
		}
		if err := c.to.End(response); err != nil {
			return nil, errExited
		}
	}
}

// copyResult reports the warnings once the result begins, and copies it. It runs concurrently with run.
func (c *session) copyResult(to io.Writer, from io.Reader) error {
	result := bufio.NewReader(from)
	_, err := result.Peek(1) // after an error there is nothing to warn of, and Copy encounters it again
	if err == nil {
		c.source.Warn(*cmp.Or(c.warnings.Load(), new([]string)))
	}
	_, err = io.Copy(to, result)
	return err
}

// serve sends the series of a response, and returns the rest of it.
func (c *session) serve(ctx context.Context, r *wire.Request) (response wire.Trailer, err error) {
	weight := weighRequest(r)
	if err := c.ticket.Add(weight); err != nil { //nolint:contextcheck // the ticket has the context
		return response, err
	}
	defer c.ticket.Subtract(weight)
	switch {
	case r.Warnings != nil:
		c.warnings.Store(&r.Warnings)
	case r.Metrics:
		response.Names, err = c.source.Metrics(ctx)
	case r.Count != nil:
		response.Count, err = c.count(ctx, *r.Count)
	case r.Page != nil:
		response.More, err = c.sendPage(ctx, *r.Page)
	case r.CloseScan != 0:
		c.closeScan(r.CloseScan)
	case r.Aggregate != nil:
		response.Declined, err = c.sendPartials(ctx, r.Aggregate, r.BytesMax)
	case r.Newest != nil:
		return c.newest(ctx, r.Newest)
	case r.PromQL != nil:
		response.Warnings, err = c.sendPromQL(ctx, *r.PromQL, r.BytesMax)
	case r.AggregateTable != nil:
		return c.sendAggregateTable(ctx, r.AggregateTable, r.BytesMax)
	default:
		return c.tables(ctx, r)
	}
	return response, err
}

func (c *session) tables(ctx context.Context, r *wire.Request) (wire.Trailer, error) {
	if len(r.Columns) > wire.ColumnsMax {
		return wire.Trailer{}, fmt.Errorf("a process requests the columns of %d metrics", len(r.Columns))
	}
	confirmed.Expect(ctx, r.Columns)
	response := wire.Trailer{Tables: make([]wire.Table, len(r.Columns))}
	for i, text := range r.Columns {
		name, err := metric.New(text)
		if err != nil {
			continue // no metric has such a name
		}
		switch keys, exists, err := c.source.TagKeys(ctx, name); {
		case err == nil:
			response.Tables[i] = wire.Table{Exists: exists, TagKeys: keys}
		case r.OmitWide && errors.Is(err, statement.ErrTooWide):
			response.Warnings = append(response.Warnings, fault.From(err).Message()+"; its columns are not listed")
		default:
			return wire.Trailer{}, err
		}
	}
	return response, nil
}

func (c *session) count(ctx context.Context, s wire.Select) (int64, error) {
	selector, err := selectorOf(s)
	if err != nil {
		return 0, err
	}
	return c.source.Count(ctx, selector)
}

func (c *session) newest(ctx context.Context, n *wire.Newest) (response wire.Trailer, err error) {
	request := outbound.NewestRequest{Samples: n.Samples, Now: metric.Timestamp(n.Now.UnixMicro())}
	var found outbound.NewestSamples
	if request.QuerySpec, err = specOf(&n.Groups); err == nil {
		found, err = c.source.Newest(ctx, request)
	}
	if err != nil {
		response.Declined, err = decline(err)
		return response, err
	}
	response.Periods = found.Periods
	for _, group := range found.Filled {
		response.Filled = append(response.Filled, wire.FilledGroup(group))
	}
	return response, nil
}

func (c *session) sendPage(ctx context.Context, page wire.Page) (more bool, err error) {
	if _, isOpen := c.scans[page.Scan]; !isOpen {
		if err := c.startScan(page); err != nil { //nolint:contextcheck // its ticket has the context
			return false, err
		}
	}
	merges := page.MayMerge && len(page.NeededTags) <= metric.TagsMax
	short := shortSeries{keys: page.NeededTags, places: map[string]int{}}
	more, err = c.scans[page.Scan].Next(ctx, func(s *rawdata.Series) error {
		if merges && short.take(s) {
			return nil
		}
		return c.send(&wire.Series{Tags: flatten(s.Series.Tags().All()), Columns: s.Columns})
	})
	if err == nil {
		err = short.each(c.send)
	}
	if !more {
		c.closeScan(page.Scan)
	}
	return more, err
}

func (c *session) startScan(page wire.Page) error {
	bytes := page.Select.Bytes()
	if len(c.scans) >= openScansMax || c.scanBytes+bytes > scanBytesMax {
		return statement.ErrTooLarge
	}
	weight := weighSelect(&page.Select)
	if err := c.ticket.Add(weight); err != nil {
		return err
	}
	c.ticket.Keep(weight)
	selector, err := selectorOf(page.Select)
	if err != nil {
		return err
	}
	c.scans[page.Scan] = openScan{SampleScan: c.source.Scan(selector), bytes: bytes, weight: weight}
	c.scanBytes += bytes
	return nil
}

func (c *session) closeScan(number int) {
	scan := c.scans[number]
	c.scanBytes -= scan.bytes
	c.ticket.Keep(-scan.weight)
	c.ticket.Subtract(scan.weight)
	delete(c.scans, number)
}

func (c *session) sendPromQL(ctx context.Context, query statement.PromQL, bytesLeft int64) ([]string, error) {
	return c.source.PromQL(ctx, query, func(labels []metric.Tag, points rawdata.Column) error {
		s := &wire.Series{Tags: flatten(labels), Columns: []rawdata.Column{points}}
		bytesLeft -= s.Bytes()
		if bytesLeft < 0 {
			return statement.ErrTooLarge
		}
		return c.send(s)
	})
}

func (c *session) send(s *wire.Series) error {
	if err := c.to.SendSeries(s); err != nil {
		return errExited
	}
	return nil
}

// flatten returns the non-empty tags as alternating keys and values.
func flatten(tags []metric.Tag) []string {
	flat := make([]string, 0, 2*len(tags))
	for _, tag := range tags {
		if tag.Value != "" {
			flat = append(flat, tag.Key, tag.Value)
		}
	}
	return flat
}

// selectorOf converts the selection that a process requests.
func selectorOf(s wire.Select) (selector rawdata.Selector, err error) {
	if selector.Metric, err = metric.New(s.Metric); err != nil {
		return selector, fmt.Errorf("read a table's name: %w", err)
	}
	from, to := metric.Timestamp(s.From), metric.Timestamp(s.To)
	if selector.Range, err = calendar.NewTimeRange(&from, &to); err != nil {
		return selector, fmt.Errorf("read a table's range: %w", err)
	}
	matchers := make([]metric.Matcher, len(s.Tags))
	for i, tag := range s.Tags {
		matchers[i] = metric.Matcher{Key: tag.Key, Op: metric.MatchAnyOf, Values: tag.Values}
		if tag.Pattern != "" {
			matchers[i].Op, matchers[i].Values = metric.MatchPattern, []string{tag.Pattern}
		}
	}
	selector.Matchers, err = metric.NewSelection(matchers)
	return selector, err
}
