package backfill

import (
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// expiryAhead is how long before its time a sample counts as expired: it must be there until the slice is stored.
const expiryAhead = 2 * time.Minute

// find returns the recording rules that are asked for, in their order.
func (h *Historian) find(ctx context.Context, req inbound.PastRequest) (rules []*past, err error) {
	f, err := h.config.Files(ctx, req.File)
	if err != nil && fault.KindOf(err) != fault.NotFound {
		return nil, err
	}
	groups := f.Groups
	if err != nil {
		for _, g := range h.config.Groups() {
			if g.File == req.File {
				groups = append(groups, g)
			}
		}
	}
	for _, g := range groups {
		if req.Group != "" && g.Name != req.Group {
			continue
		}
		for i := range g.Rules {
			if g.Rules[i].Record == "" {
				continue
			}
			p := &past{group: &g, rule: &g.Rules[i], from: req.From}
			if p.behind, err = h.config.Engine.Behind(p.rule); err != nil {
				return nil, fault.Wrap(err, fault.Unprocessable, fault.From(err).Code(), "rule "+p.rule.Record+" of group "+g.Name+": "+fault.From(err).Message())
			}
			p.reads, p.known = h.config.Engine.Reads(p.rule)
			rules = append(rules, p)
		}
	}
	if len(rules) == 0 {
		return nil, fault.Newf(fault.NotFound, "no_recording_rules", "there are no recording rules in %q; GET /api/v1/rules has the names of files and groups", req.File)
	}
	return rules, nil
}

// refreshBegin moves the beginning of p behind the samples that have expired meanwhile, and behind those of rules that it reads.
func (r *run) refreshBegin(p *past) error {
	now := metric.Timestamp(r.config.Clock.Now().Add(expiryAhead).UnixMicro())
	cutoffs := r.config.Retention().Cutoffs(now)
	complete := metric.TimestampMin // from when on all that p reads is there
	if !p.known {
		complete = cutoffs.Newest()
	}
	for _, name := range p.reads {
		of, err := metric.New(name)
		if err != nil {
			return err
		}
		complete = max(complete, cutoffs.Of(of))
	}
	for _, before := range r.rules {
		if before == p {
			break
		}
		if before.from > r.from && (!p.known || slices.Contains(p.reads, before.rule.Record)) {
			complete = max(complete, before.from)
		}
	}
	if complete != metric.TimestampMin {
		p.from = max(p.from, complete+metric.Timestamp((p.behind+p.group.QueryOffset).Microseconds()))
	}
	return nil
}

// rejectOthers returns an error if the metrics to be recorded have more than confirmed samples that no rule has written.
func (r *run) rejectOthers(ctx context.Context, confirmed int64) error {
	others, first := int64(0), ""
	counted := map[string]bool{}
	for _, p := range r.rules {
		if counted[p.rule.Record] {
			continue
		}
		counted[p.rule.Record] = true
		n, err := r.countOthers(ctx, p.rule.Record)
		if err != nil {
			return err
		}
		if others += n; n > 0 && first == "" {
			first = p.rule.Record
		}
	}
	if others <= confirmed {
		return nil
	}
	return fault.Newf(fault.Conflict, "samples_of_others",
		"%s has samples that its rule has not written, %d in all; if the rule's results belong among them, repeat the request with overwrite=%d", first, others, others).
		WithDetail("samples", others)
}

// pageSamples bounds the samples that are looked at at once.
const pageSamples = 1_000_000

// countOthers counts the samples of a metric at times at which no group writes it.
func (r *run) countOthers(ctx context.Context, name string) (others int64, err error) {
	of, err := metric.New(name)
	if err != nil {
		return 0, err
	}
	var groups []*rule.Group
	for _, p := range r.rules {
		if p.rule.Record == name {
			groups = append(groups, p.group)
		}
	}
	for _, g := range r.config.Groups() {
		if slices.ContainsFunc(g.Rules, func(r rule.Rule) bool { return r.Record == name }) {
			groups = append(groups, &g)
		}
	}
	from, skip := r.from, 0
	for {
		times, err := aggregate.NewTimeRange(&from, &r.to)
		if err != nil {
			return 0, err
		}
		page, release, err := r.config.Queries.SamplesPage(ctx, inbound.PageRequest{
			Selector: rawdata.Selector{Metric: of, Range: times}, Skip: skip, Limit: pageSamples,
		})
		if err != nil {
			return 0, err
		}
		for i := range page.Series {
			for _, c := range page.Series[i].Columns {
				for k := range c.Len() {
					at := metric.Timestamp(c.At(k))
					if !slices.ContainsFunc(groups, func(g *rule.Group) bool { return g.Wrote(at) }) {
						others++
					}
				}
			}
		}
		release()
		if !page.More {
			return others, nil
		}
		from, skip = page.Next, page.Skip
	}
}
