package admin

import (
	"context"
	"math"
	"net/http"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/reading"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// The JSON form of a backfill result.
type (
	backfillJSON struct {
		Samples  int                 `json:"samples"`
		Complete bool                `json:"complete"`
		Skipped  int                 `json:"skipped,omitempty"`
		Kept     int                 `json:"kept,omitempty"`
		Next     string              `json:"next,omitempty"`
		Later    []backfillStartJSON `json:"later,omitempty"`
		Leftover []leftoverJSON      `json:"leftover,omitempty"`
	}
	leftoverJSON struct {
		Record  string            `json:"record"`
		Tags    map[string]string `json:"tags"`
		Samples int               `json:"samples"`
		From    string            `json:"from"`
		To      string            `json:"to"`
	}
	backfillStartJSON struct {
		Group  string `json:"group"`
		Record string `json:"record"`
		From   string `json:"from"`
	}
)

func backfillJSONOf(p inbound.BackfillReply) backfillJSON {
	j := backfillJSON{Samples: p.Samples, Complete: p.Complete, Skipped: p.Skipped, Kept: p.Kept}
	if !p.Complete {
		j.Next = p.Next.String()
	}
	for _, l := range p.Later {
		j.Later = append(j.Later, backfillStartJSON{Group: l.Group, Record: l.Record, From: l.From.String()})
	}
	for _, l := range p.Leftover {
		tags := map[string]string{}
		for _, tag := range l.Series.Tags().All() {
			tags[tag.Key] = tag.Value
		}
		j.Leftover = append(j.Leftover, leftoverJSON{
			Record: l.Series.Name().String(), Tags: tags, Samples: l.Samples, From: l.From.String(), To: l.To.String(),
		})
	}
	return j
}

// postBackfill backfills recording rules. Each part of the work is tracked as a query that others can list and cancel.
func (a *API) postBackfill(x *response.Exchange, r *http.Request, vars map[string]string) error {
	req := inbound.BackfillRequest{}
	var err error
	if req.File, err = pathName(vars); err != nil {
		return err
	}
	p, err := params.ParseTimed(r.URL.RawQuery, a.ports.Now(), "from", "to", "group", "overwrite", "timeout")
	if err != nil {
		return err
	}
	times, err := p.TimeRange()
	if err != nil {
		return err
	}
	if _, given := p.Get("from"); !given {
		return fault.Field("from", "is missing", "the start of the backfill, such as -30d")
	}
	req.From, req.To = times.From(), times.To()
	req.Group, _ = p.Get("group")
	others, err := p.PositiveInt("overwrite", math.MaxInt)
	if err != nil {
		return err
	}
	req.Overwrite = int64(others)
	query := reading.Describe(x, r)
	query.Text = "rules=" + req.File
	req.Watch = func(ctx context.Context, from, to metric.Timestamp) (context.Context, func(error) error) {
		query.Span = "from=" + from.String() + "&to=" + to.String()
		ctx, done := a.ports.Running.Watch(ctx, TimeoutMax, query)
		return ctx, func(err error) error { return done(0, err) }
	}
	for _, name := range []string{"from", "to", "overwrite"} {
		if text, given := p.Get(name); given {
			x.Changes(name, text)
		}
	}
	ctx, cancel, err := adminContextFromParams(x, p, r, TimeoutDefault)
	if err != nil {
		return err
	}
	defer cancel()
	reply, err := a.ports.Rules.Backfill(ctx, req)
	if err != nil {
		return err
	}
	return x.SendValue(r, http.StatusOK, backfillJSONOf(reply))
}
