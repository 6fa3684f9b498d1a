// Package upload is the client's side of an import. It sorts the rows of all files, checks them, and cuts them into
// requests that may each be repeated. ../DESIGN.md gives the reasons.
package upload

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

type row = merge.InputRow

// limits bound the memory of an import, and its requests.
type limits struct {
	runBytes        int // rows that are sorted at once
	dictionaryBytes int // series that the spool refers to by number
	requestRows     int
	tiesMax         int // rows of a request that a replaced timestamp extends
}

type uploader struct {
	target outbound.ImportTarget
	spool  outbound.Spool
	limits limits
}

// New returns an Uploader for one input.
func New(target outbound.ImportTarget, spool outbound.Spool) inbound.Uploader {
	return uploader{target, spool, limits{
		runBytes: 16 << 20, dictionaryBytes: 64 << 20, requestRows: 10_000, tiesMax: metric.BatchSamplesMax,
	}}
}

// Upload implements inbound.Uploader.
func (u uploader) Upload(ctx context.Context, input inbound.ImportInput) (superseded int, err error) {
	b := &batcher{target: u.target, limits: u.limits, sources: map[string]uint32{}}
	p := u.newPart()
	if err := input.Read(ctx, func(r row) error {
		if r.BeginsPart && p.spoolBytes == 0 { // The spool is for one part.
			n, err := p.store(ctx, b)
			if err != nil {
				return err
			}
			superseded += n
			p = u.newPart()
		}
		p.needsCheck = p.needsCheck || (r.IsPoint && r.Source > 0) || isGuarded(r)
		return p.add(r)
	}); err != nil {
		return 0, err
	}
	n, err := p.store(ctx, b)
	if err != nil {
		return 0, err
	}
	if err := input.Stream(ctx, func(r row) error { return b.add(ctx, r) }); err != nil {
		return 0, err
	}
	return superseded + n, b.flush(ctx)
}

// part has the rows that are sorted and checked together: usually all.
type part struct {
	*sorter
	needsCheck bool
}

func (u uploader) newPart() part {
	return part{sorter: &sorter{spool: u.spool, limits: u.limits, numbers: map[string]uint32{}}}
}

func (p part) store(ctx context.Context, b *batcher) (superseded int, err error) {
	if p.needsCheck {
		g := &guard{target: b.target}
		if _, err := eachWinner(p.sorter, func(r row) error { return g.add(ctx, r) }); err != nil {
			return 0, err
		}
		if err := g.finish(ctx); err != nil {
			return 0, err
		}
	}
	if superseded, err = eachWinner(p.sorter, func(r row) error { return b.add(ctx, r) }); err != nil {
		return 0, err
	}
	return superseded, b.flush(ctx)
}

// eachWinner visits the rows in order, except the points that a later one supersedes.
func eachWinner(sorted *sorter, visit func(row) error) (superseded int, err error) {
	var last row
	err = sorted.each(func(r row) (err error) {
		switch {
		case last.Series.IsZero():
		case !r.IsPoint || !last.IsPoint || r.Nanos != last.Nanos || !r.IsTied(last):
			err = visit(last)
		case r.Source != last.Source:
			err = fault.Newf(fault.Invalid, "invalid_file", "two databases or retention policies have %.300s at %s, "+
				"so nothing was stored; keep them apart with --tag 'db={database}'", r.Series.Key(), r.At)
		default:
			superseded++
		}
		last = r
		return err
	})
	if err != nil || last.Series.IsZero() {
		return 0, err
	}
	return superseded, visit(last)
}
