package commands

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// backfillResponse reports the progress of a backfill.
type backfillResponse struct {
	Samples  int
	Skipped  int
	Kept     int
	Complete bool
	Next     string
	Later    []struct{ Group, Record, From string }
	Leftover []leftover
}

// reportLater names the rules that begin later than requested, in one line for each time.
func (r backfillResponse) reportLater(s *session) {
	records := map[string][]string{}
	for _, l := range r.Later {
		records[l.From] = append(records[l.From], l.Record)
	}
	for _, from := range slices.Sorted(maps.Keys(records)) {
		s.notef("the backfill of %s begins at %s: earlier input is outside the retention",
			show.Plain(show.Abbreviate(records[from])), from)
	}
}

// reportUnchanged says which stored results a backfill has left alone.
func (r backfillResponse) reportUnchanged(s *session) {
	if r.Skipped > 0 {
		s.notef("skipped %s for which the series already has a result at another time", plural(r.Skipped, "period"))
	}
	if r.Kept > 0 {
		s.notef("kept %s that the stored samples do not reproduce, because input may have expired; only where "+
			"you know that it is complete, delete them and backfill again", plural(r.Kept, "result"))
	}
}

// samplesIn returns the number of samples that an error refers to.
func samplesIn(f *fault.Error) string {
	for _, d := range f.Details() {
		if d.Name == client.DetailSamples {
			return fmt.Sprint(d.Value)
		}
	}
	return ""
}

// backfillTimeouts are how long the server backfills before it reports its progress. The next one applies whenever a
// request has made none, as with hundreds of rules.
var backfillTimeouts = []string{"5s", "1m", "15m"}

// backfill makes the server backfill the recording rules of a file.
func (s *session) backfill(ctx context.Context, name, history string) error {
	query := url.Values{"from": {"-" + history}}
	timeouts := backfillTimeouts
	p := cli.NewProgress(s.stderr, -1)
	defer p.End()
	var closed client.ClosedDays
	var skipped error
	left := leftovers{}
	var total backfillResponse
	for {
		query.Set("timeout", timeouts[0])
		response, err := fetchJSON[backfillResponse](ctx, s,
			client.Request{Method: http.MethodPost, Path: rulesPath(name) + "/evaluate", Query: query})
		switch f := fault.From(err); {
		case err != nil && f.Code() == "samples_of_others" && query.Get("overwrite") == "":
			others := samplesIn(f)
			p.End()
			s.notef("The recorded metrics have %s samples at other times than their rules': from another writer, "+
				"or from before a change of the group's name or offset. For another interval, record a new metric.", others)
			if err := s.confirm(ctx, "Keep them, and fill only the other periods?"); err != nil {
				return err
			}
			query.Set("overwrite", others)
			continue
		case closed.Learn(err):
			from, err := s.parseTime(ctx, "history", "-"+history)
			if err != nil {
				return err
			}
			skipped = archive.ClosedError("not backfilled: the time", from, *closed.Before)
			query.Set("from", closed.Before.String())
			continue
		case len(timeouts) > 1 && (fault.KindOf(err) == fault.Timeout || response.Next == query.Get("from")):
			timeouts = timeouts[1:]
			continue
		case err != nil:
			return fmt.Errorf("backfill from %s (it is safe to repeat the command): %w", query.Get("from"), err)
		}
		total.Samples += response.Samples
		total.Skipped += response.Skipped
		total.Kept += response.Kept
		left.add(response.Leftover)
		if response.Complete {
			p.End()
			response.reportLater(s)
			total.reportUnchanged(s)
			left.report(s)
			return cmp.Or(s.outf("backfilled %s", plural(total.Samples, "sample")), skipped)
		}
		p.Step("backfilled up to %s", response.Next)
		query.Set("from", response.Next)
	}
}
