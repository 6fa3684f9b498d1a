package importer

import (
	"cmp"
	"context"
	"errors"
	"net/url"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// pageSamples is the size of a page of stored samples.
const pageSamples = 200_000

// errEnough ends a scan.
var errEnough = errors.New("enough samples")

// Scan implements outbound.ImportTarget. Like the writes, it outlasts a failover.
func (t *importTarget) Scan(ctx context.Context, s guess.Selection, limit int, visit func(rawdata.Run)) error {
	name, err := metric.New(s.Metrics[0])
	if err != nil {
		return err
	}
	if s.From = max(s.From, t.report.Cutoffs.Of(name)); s.From > s.To { // No row could match an expired sample.
		return nil
	}
	query := queryOf(s)
	query.Set("metric", name.String())
	query.Set("format", samplefile.FormatNative)
	values := 0
	usePage := func(page client.Page) error {
		err := client.EachRecord(page.Body, func(r rawdata.Run) error {
			values += len(r.Values)
			visit(r)
			return nil
		})
		if err != nil {
			return err
		}
		if limit > 0 && values >= limit { // A page may be short or empty.
			return errEnough
		}
		query.Set("cursor", page.Next) // A repetition begins there.
		return nil
	}
	isTransient := func(err error) bool { return client.IsBusy(err) && !client.IsArchiveFailure(err) && !t.options.dryRun }
	err = client.Retry(
		ctx,
		isTransient,
		func() error { return t.EachPage(ctx, query, cmp.Or(limit, pageSamples), usePage) },
	)
	if err == nil || errors.Is(err, errEnough) || client.IsAbsent(err) {
		return nil
	}
	return t.tolerate(ctx, err)
}

// tolerate reports the first failed read of a dry run or of a token that may only write, and one that exceeds a limit.
// It returns other errors, and all those of --sync.
func (t *importTarget) tolerate(ctx context.Context, err error) error {
	kind := fault.KindOf(err)
	isHarmless := t.options.dryRun || kind == fault.Forbidden || kind == fault.Unprocessable
	if !isHarmless || t.options.sync {
		return err
	}
	if !t.isBlind {
		t.warn("cannot tell what is stored already: " + err.Error())
	}
	t.isBlind = true
	return ctx.Err()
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
