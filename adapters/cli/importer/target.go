package importer

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/format/native"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// pageSamples is the size of a page of stored samples.
const pageSamples = 200_000

// errEnough ends a scan.
var errEnough = errors.New("enough samples")

// importTarget implements outbound.ImportTarget by POST /import, and adds up the responses.
type importTarget struct {
	*session
	report   *importReport
	progress *cli.Progress
	dryRun   bool
	isBlind  bool // a comparison has failed
	buffer   []merge.InputRow
}

// Send implements outbound.ImportTarget.
func (t *importTarget) Send(ctx context.Context, rows []merge.InputRow) error {
	key := ""
	// The key lets only a retry of this request count once. Events with IDs need none.
	if rows[0].Mode == merge.Append && slices.ContainsFunc(rows, func(r merge.InputRow) bool { return r.ID.IsZero() }) {
		key = rand.Text()
	}
	return t.store(ctx, rows, key)
}

// store only compares the rows of closed days, since they would fail an append, and a dry run would accept them.
func (t *importTarget) store(ctx context.Context, rows []merge.InputRow, key string) error {
	var closed []merge.InputRow
	open := t.buffer[:0]
	for _, r := range rows {
		switch {
		case t.report.IsExpired(r):
		case t.report.closed.Has(r.At):
			closed = append(closed, r)
		default:
			open = append(open, r)
		}
	}
	t.buffer = open
	var result client.ImportResponse
	var err error
	if t.dryRun {
		result, err = t.compare(ctx, open)
	} else {
		result, err = t.post(ctx, open, client.Request{Key: key, Query: url.Values{}})
	}
	if key != "" && t.report.closed.Learn(err) { // The server holds the key of a rejected request.
		return t.store(ctx, rows, rand.Text())
	}
	if err != nil {
		return err
	}
	t.report.add(result, rows[0])
	if result, err = t.compare(ctx, closed); err != nil {
		return err
	}
	for range result.Added + result.Replaced + result.Unknown {
		t.report.closed.Skip(metric.Timestamp(result.Oldest.UnixMicro()))
	}
	t.report.add(
		client.ImportResponse{Present: result.Present, Conflicts: result.Conflicts, Conflict: result.Conflict},
		rows[0],
	)
	return nil
}

// compare is a dry run. Its counts are unknown if the import can do without them.
func (t *importTarget) compare(ctx context.Context, rows []merge.InputRow) (client.ImportResponse, error) {
	result, err := t.post(ctx, rows, client.Request{Query: url.Values{"dry_run": {"true"}}})
	if err == nil || rows[0].Mode == merge.Restore {
		return result, err
	}
	return client.ImportResponse{Unknown: len(rows), Oldest: rows[0].At.Time()}, t.tolerate(ctx, err)
}

// tolerate reports the first failed read of a dry run or of a token that may only write, and one that exceeds a limit.
// It returns other errors.
func (t *importTarget) tolerate(ctx context.Context, err error) error {
	if kind := fault.KindOf(err); !t.dryRun && kind != fault.Forbidden && kind != fault.Unprocessable {
		return err
	}
	if !t.isBlind {
		t.warn("cannot tell what is stored already: " + err.Error())
	}
	t.isBlind = true
	return ctx.Err()
}

func (t *importTarget) post(
	ctx context.Context, rows []merge.InputRow, r client.Request,
) (result client.ImportResponse, err error) {
	if len(rows) == 0 {
		return result, nil
	}
	body, copies := native.EncodeRequest(rows)
	r.ContentType, r.Body = native.ContentType, body
	if copies > 0 {
		r.Query.Set("copies", strconv.Itoa(copies))
	}
	if !slices.ContainsFunc(rows, func(r merge.InputRow) bool { return !r.IsPoint }) {
		r.Query.Set("points", "true")
	}
	if t.progress == nil { // The files have had theirs.
		t.progress = cli.NewProgress(t.stderr, -1)
	}
	t.progress.Count(int64(len(body)))
	return t.Import(ctx, rows[0].Mode, r)
}

// Scan implements outbound.ImportTarget.
func (t *importTarget) Scan(
	ctx context.Context, name metric.Metric, from, to metric.Timestamp, visit func(rawdata.Run),
) error {
	query := url.Values{
		"metric": {name.String()},
		"from":   {from.String()},
		"to":     {to.String()},
		"format": {samplefile.FormatNative},
	}
	err := t.EachPage(ctx, query, pageSamples, func(page client.Page) error {
		return client.EachRecord(page.Body, func(r rawdata.Run) error {
			visit(r)
			return nil
		})
	})
	if err == nil || client.IsAbsent(err) {
		return nil
	}
	return t.tolerate(ctx, err)
}

// Compare implements outbound.ImportTarget.
func (t *importTarget) Compare(ctx context.Context, rows []merge.InputRow) (present, differing int, err error) {
	var result client.ImportResponse
	err = t.check(ctx, func() (err error) {
		result, err = t.post(ctx, rows, client.Request{Query: url.Values{"dry_run": {"true"}}})
		return err
	})
	return result.Present, result.Differing, err
}

// ScanFirst implements outbound.ImportTarget.
func (t *importTarget) ScanFirst(ctx context.Context, s guess.Selection, limit int, visit func(rawdata.Run)) error {
	query := queryOf(s)
	query.Set("metric", s.Metrics[0])
	query.Set("format", samplefile.FormatNative)
	var runs []rawdata.Run // A repeated read must not visit them twice.
	err := t.check(ctx, func() error {
		runs = nil
		values := 0
		err := t.EachPage(ctx, query, limit, func(page client.Page) error {
			err := client.EachRecord(page.Body, func(r rawdata.Run) error {
				r.Times, r.Values = slices.Clone(r.Times), slices.Clone(r.Values)
				runs = append(runs, r)
				values += len(r.Values)
				return nil
			})
			if err == nil && values >= limit { // A page may be short or empty.
				return errEnough
			}
			return err
		})
		if errors.Is(err, errEnough) {
			return nil
		}
		return err
	})
	for _, r := range runs {
		visit(r)
	}
	return err
}

// check runs a read that precedes the writes. Like them, it outlasts a failover.
func (t *importTarget) check(ctx context.Context, read func() error) error {
	isTransient := func(err error) bool { return client.IsBusy(err) && !client.IsArchiveFailure(err) && !t.dryRun }
	if err := client.Retry(ctx, isTransient, read); err != nil && !client.IsAbsent(err) {
		return t.tolerate(ctx, err)
	}
	return nil
}

func queryOf(selection guess.Selection) url.Values {
	query := url.Values{"from": {selection.From.String()}, "to": {selection.To.String()}}
	for _, tag := range selection.Tags {
		query.Add("tag."+tag.Key, tag.Value)
	}
	return client.WithLiteralTags(query)
}

// Count implements outbound.ImportTarget.
func (t *importTarget) Count(ctx context.Context, selection guess.Selection) (total int, err error) {
	query := queryOf(selection)
	for _, name := range selection.Metrics {
		count, err := t.CountSamples(ctx, name, query)
		if err != nil && !client.IsAbsent(err) {
			return 0, err
		}
		total += count
	}
	return total, nil
}

// CheckRemoval implements outbound.ImportTarget.
func (t *importTarget) CheckRemoval(ctx context.Context, event merge.InputRow) error {
	if t.isBlind {
		return errors.New("nothing was stored, because --move cannot read all events that it must compare")
	}
	if _, err := t.session.PreviewDeletion(ctx, eventDeletion(event, nil)); err != nil {
		return fmt.Errorf("nothing was stored, because --move cannot delete events: %w", err)
	}
	return nil
}

// Remove implements outbound.ImportTarget.
func (t *importTarget) Remove(ctx context.Context, event merge.InputRow, lacks []string) error {
	if t.dryRun {
		return nil
	}
	if t.report.Rejected+t.report.closed.Skipped > 0 {
		return fmt.Errorf("events may count twice until this command succeeds, since none was removed: %w",
			t.report.err())
	}
	if _, err := t.Fetch(ctx, eventDeletion(event, lacks)); err != nil && !client.IsAbsent(err) {
		return fmt.Errorf("events may count twice until this command succeeds: %w", err)
	}
	return nil
}

// eventDeletion returns the request that deletes an event, unless its series has one of the tags in lacks.
func eventDeletion(event merge.InputRow, lacks []string) client.Request {
	query := url.Values{"id": {event.ID.String()}, "from": {event.At.String()}, "to": {event.At.String()}}
	for _, tag := range event.Series.Tags().All() {
		query.Set("tag."+tag.Key, tag.Value)
	}
	for _, key := range lacks {
		query.Set("match."+key, "")
	}
	return client.MetricDeletion(event.Series.Name().String(), query)
}
