package importer

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/revision"
)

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
	if t.options.dryRun {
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
	request := seriesDeletion(revision.Deletion{Series: event.Series, Times: metric.Instant(int64(event.At))}, lacks)
	request.Query.Set("id", event.ID.String())
	return request
}

// seriesDeletion returns the request for a deletion. A series with further tags would be selected too, so the request
// excludes those of keys.
func seriesDeletion(d revision.Deletion, keys []string) client.Request {
	query := url.Values{"from": {d.Times.First().String()}, "to": {d.Times.Last().String()}}
	for _, key := range keys {
		query.Set("tag."+key, "")
	}
	for _, tag := range d.Series.Tags().All() {
		query.Set("tag."+tag.Key, tag.Value)
	}
	return client.MetricDeletion(d.Series.Name().String(), client.WithLiteralTags(query))
}

// DeleteMissing implements outbound.ImportTarget.
func (t *importTarget) DeleteMissing(ctx context.Context, diff *revision.Diff) error {
	if diff.Missing == 0 {
		return nil
	}
	keys, err := t.checkDeletions(ctx, diff)
	if err != nil {
		return fmt.Errorf("nothing was stored, because --sync cannot delete samples: %w", err)
	}
	t.printMissing(diff)
	t.report.missing = diff.Missing
	if t.options.dryRun {
		return nil
	}
	t.hasDeleted = true
	for _, d := range diff.Deletions {
		_, err := t.FetchWithRetries(ctx, seriesDeletion(d, keys[d.Series.Name()]))
		if err != nil && !client.IsAbsent(err) {
			return err
		}
	}
	return nil
}

// checkDeletions previews a deletion in each metric, and returns the tag keys of those.
func (t *importTarget) checkDeletions(ctx context.Context, diff *revision.Diff) (map[metric.Metric][]string, error) {
	first := diff.Listed[0] // Its row may replace it without a deletion, but a schedule needs the same scope each time.
	keys := map[metric.Metric][]string{}
	for _, d := range slices.Concat(diff.Deletions, []revision.Deletion{
		{Series: first.Series, Times: metric.Instant(int64(first.At))},
	}) {
		name := d.Series.Name()
		if _, isChecked := keys[name]; isChecked {
			continue
		}
		if err := client.Retry(ctx, client.IsBusy, func() error {
			query := url.Values{"list": {"tag_keys"}, "metric": {name.String()}}
			found, err := t.listFrom(ctx, query, diff.Stored.From.String())
			if err != nil {
				return err
			}
			if found.Truncated {
				return errors.New(name.String() + " has too many tag keys")
			}
			keys[name] = found.TagKeys
			_, err = t.PreviewDeletion(ctx, seriesDeletion(d, found.TagKeys))
			return err
		}); err != nil {
			return nil, err
		}
	}
	return keys, nil
}

func (t *importTarget) printMissing(diff *revision.Diff) {
	verb := "deleting"
	if t.options.dryRun {
		verb = "would delete"
	}
	t.notef("%s %s that the input lacks:", verb, show.Plural(diff.Missing, "stored sample"))
	for _, r := range diff.Listed {
		t.notef("  %s", describeRow(r))
	}
	if more := diff.Missing - len(diff.Listed); more > 0 {
		t.notef("  and %d more", more)
	}
}
