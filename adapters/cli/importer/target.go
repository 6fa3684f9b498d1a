package importer

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/url"
	"slices"
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/format/native"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// importTarget implements outbound.ImportTarget by POST /import, and adds up the responses.
type importTarget struct {
	*session
	report     *importReport
	progress   *cli.Progress
	options    *importOptions
	isBlind    bool // a comparison has failed
	hasDeleted bool // or has tried to
	buffer     []merge.InputRow

	run      string // tells the requests of this run from equal ones of another
	appended int    // requests
}

// Send implements outbound.ImportTarget.
func (t *importTarget) Send(ctx context.Context, rows []merge.InputRow) error {
	err := t.store(ctx, rows, t.keyOf(rows))
	if err != nil && fault.From(err).Code() == "idempotency_key_reused" {
		return &inbound.DoublingError{Doubling: inbound.Overlap, Overlaps: inbound.Overlaps{Repeated: len(rows)}}
	}
	return err
}

// keyOf returns the idempotency key that lets a retry of a request count once. Events with IDs need none.
//
// If the stored samples cannot be read, the key follows from the rows. The server then rejects the request of a second
// run, which has the same key but another digest.
func (t *importTarget) keyOf(rows []merge.InputRow) string {
	if rows[0].Mode != merge.Append ||
		!slices.ContainsFunc(rows, func(r merge.InputRow) bool { return r.ID.IsZero() }) {
		return ""
	}
	hasUntimed := slices.ContainsFunc(rows, func(r merge.InputRow) bool { return r.At == merge.Untimed })
	if !t.isBlind || t.options.again || hasUntimed {
		return rand.Text()
	}
	body, _ := native.EncodeRequest(rows)
	t.appended++
	return fmt.Sprintf("import-%d-%x", t.appended, sha256.Sum256(body))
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
	if t.options.dryRun {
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

func (t *importTarget) post(
	ctx context.Context, rows []merge.InputRow, r client.Request,
) (result client.ImportResponse, err error) {
	if len(rows) == 0 {
		return result, nil
	}
	body, copies := native.EncodeRequest(rows)
	r.ContentType, r.Body = native.ContentType, body
	if r.Key != "" { // The digest covers the content type.
		r.ContentType += "; run=" + t.run
	}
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
