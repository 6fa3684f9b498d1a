package backfill

import (
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// expiryAhead is how early a sample counts as expired, because it must still exist when the slice is stored.
const expiryAhead = 2 * time.Minute

// find returns the requested recording rules and the related ones, each after those whose results it reads.
func (b *Backfiller) find(ctx context.Context, req inbound.BackfillRequest) ([]*job, error) {
	own, others, err := b.groupsOf(ctx, req.File)
	if err != nil {
		return nil, err
	}
	var jobs, candidates []*job
	for i, g := range slices.Concat(own, others) {
		isRequested := i < len(own) && (req.Group == "" || g.Name == req.Group)
		for k := range g.Rules {
			if g.Rules[k].Record == "" {
				continue
			}
			j := &job{group: &g, rule: &g.Rules[k], from: req.From, fillsOnly: !isRequested}
			j.intactFrom = metric.TimestampMax
			j.reads, j.known = b.config.Engine.Reads(j.rule)
			switch j.lookback, err = b.config.Engine.Lookback(j.rule); {
			case err != nil && isRequested:
				return nil, fault.Wrap(err, fault.Unprocessable, fault.From(err).Code(),
					"rule "+j.rule.Record+" of group "+g.Name+": "+fault.From(err).Message())
			case isRequested:
				jobs = append(jobs, j)
			case err == nil:
				candidates = append(candidates, j)
			}
		}
	}
	if len(jobs) == 0 {
		return nil, fault.Newf(fault.NotFound, "no_recording_rules",
			"there are no recording rules in %s; GET /api/v1/rules has the names of files and groups",
			fault.Quote(req.File))
	}
	return inOrderOfReads(withRelated(jobs, candidates)), nil
}

// groupsOf returns the groups of a file, and those of all other files.
func (b *Backfiller) groupsOf(ctx context.Context, file string) (own, others []rule.Group, _ error) {
	f, err := b.config.Files.File(ctx, file)
	if err != nil && fault.KindOf(err) != fault.NotFound {
		return nil, nil, err
	}
	own = f.Groups
	configured, _ := b.config.Registry.Groups()
	for _, g := range configured {
		switch {
		case err != nil && g.File == file:
			own = append(own, g)
		case g.File != rule.FileOfAPI(file):
			others = append(others, g)
		}
	}
	return own, others, nil
}

// refreshStart moves the start of j past the samples that have expired meanwhile, and past the start of the rules that
// it reads.
func (r *run) refreshStart(j *job) error {
	now := metric.Timestamp(r.config.Clock.Now().Add(expiryAhead).UnixMicro())
	cutoffs := r.config.View.State().Retention().Cutoffs(now)
	complete := metric.TimestampMin // from when on all inputs of j exist
	if !j.known {
		complete = cutoffs.Newest()
	}
	for _, name := range j.reads {
		of, err := metric.New(name)
		if err != nil {
			return err
		}
		complete = max(complete, cutoffs.Of(of))
	}
	for _, before := range r.jobs {
		if before == j {
			break
		}
		if before.from > r.from && (!j.known || slices.Contains(j.reads, before.rule.Record)) {
			complete = max(complete, before.from)
		}
	}
	if complete != metric.TimestampMin {
		j.from = max(j.from, complete+micros(j.lookback+j.group.QueryOffset))
	}
	return nil
}

// rejectForeign returns an error if the output metrics have more than confirmed samples that no rule has written.
func (r *run) rejectForeign(ctx context.Context, confirmed int64) error {
	foreign, first := int64(0), ""
	counted := map[string]bool{}
	for _, j := range r.jobs {
		if counted[j.rule.Record] || j.fillsOnly {
			continue
		}
		counted[j.rule.Record] = true
		n, err := r.countForeign(ctx, j.rule.Record)
		if err != nil {
			return err
		}
		foreign += n
		if n > 0 && first == "" {
			first = j.rule.Record
		}
	}
	if foreign <= confirmed {
		return nil
	}
	return fault.Newf(fault.Conflict, "samples_of_others",
		"%s has samples at other times than its rule's, %d in all; to keep them and fill the other periods, "+
			"repeat the request with overwrite=%d", first, foreign, foreign).
		WithDetail("samples", foreign)
}

// countForeign counts the samples of a metric at timestamps at which no group writes it.
func (r *run) countForeign(ctx context.Context, name string) (foreign int64, err error) {
	groups := r.groupsRecording(name)
	err = r.eachValue(ctx, name, r.from, r.to, func(_ metric.Series, at metric.Timestamp, value float64) error {
		if metric.IsFinite(value) && !slices.ContainsFunc(groups, func(g *rule.Group) bool { return g.WritesAt(at) }) {
			foreign++
		}
		return nil
	})
	return foreign, err
}

// groupsRecording returns the groups that record a metric, some of them repeatedly.
func (r *run) groupsRecording(name string) (groups []*rule.Group) {
	for _, j := range r.jobs {
		if j.rule.Record == name {
			groups = append(groups, j.group)
		}
	}
	configured, _ := r.config.Registry.Groups()
	for _, g := range configured {
		if slices.ContainsFunc(g.Rules, func(r rule.Rule) bool { return r.Record == name }) {
			groups = append(groups, &g)
		}
	}
	return groups
}
