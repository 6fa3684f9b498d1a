// Package upload is the client's side of an import. It sorts the rows of all files, checks them, and cuts them into
// requests that may each be repeated. ../DESIGN.md gives the reasons.
package upload

import (
	"cmp"
	"context"
	"math"

	"github.com/raftmetrics/raftmetrics/application/importing/advice"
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
	bounds := limits{
		runBytes: 16 << 20, dictionaryBytes: 64 << 20, requestRows: 10_000, tiesMax: metric.BatchSamplesMax,
	}
	return struct {
		uploader
		inbound.ImportAdviser
	}{uploader{target, spool, bounds}, advice.New(target)}
}

// Upload implements inbound.Uploader.
func (u uploader) Upload(ctx context.Context, input inbound.ImportInput) (inbound.UploadReply, error) {
	up := &upload{
		uploader: u,
		shared:   &sharedSpool{Spool: u.spool},
		batcher:  newBatcher(u.limits, u.target.Send),
	}
	p := up.newPart()
	if err := input.Read(ctx, func(r row) error {
		if r.BeginsPart && up.shared.size == 0 { // The spool would grow with each part.
			up.identity = input.Identity(ctx)
			if err := up.store(ctx, p); err != nil {
				return err
			}
			p = up.newPart()
		}
		return p.add(r)
	}); err != nil {
		return inbound.UploadReply{}, err
	}
	up.identity = input.Identity(ctx)
	if err := up.store(ctx, p); err != nil {
		return inbound.UploadReply{}, err
	}
	if err := input.Stream(ctx, func(r row) error { return up.batcher.add(ctx, r) }); err != nil {
		return inbound.UploadReply{}, err
	}
	return up.reply, up.batcher.flush(ctx)
}

// upload is one call of Upload.
type upload struct {
	uploader

	shared   *sharedSpool
	batcher  *batcher
	identity inbound.ImportIdentity
	reply    inbound.UploadReply
}

// part has the rows that are sorted and checked together: usually all.
type part struct {
	*sorter

	needsGuard        bool
	events            int  // rows with IDs
	meetsPlainSamples bool // the server has samples without IDs in the time range of those

	times metric.Interval // of the rows that are no points, and have a time
	// The plain rows of an input have one mode, and lie in these files.
	plainMode           merge.Mode
	firstFile, lastFile uint32
}

func (u *upload) newPart() *part {
	return &part{sorter: newSorter(u.shared, u.limits, bySlot), times: metric.NoTime, firstFile: math.MaxUint32}
}

func (p *part) add(r row) error {
	p.needsGuard = p.needsGuard || (r.IsPoint && r.Source > 0) || isGuarded(r)
	if !r.ID.IsZero() {
		p.events++
	}
	if !r.IsPoint && r.At != merge.Untimed {
		p.times = p.times.Hull(metric.Instant(int64(r.At)))
	}
	if isPlain(r) {
		p.firstFile, p.lastFile = min(p.firstFile, r.Source), max(p.lastFile, r.Source)
		p.plainMode = r.Mode
	}
	return p.sorter.add(r)
}

// isPlain reports whether a row is identified by nothing but its series, time and value.
func isPlain(r row) bool { return !r.IsPoint && r.ID.IsZero() && r.At != merge.Untimed }

// store checks a part, and then sends it.
func (u *upload) store(ctx context.Context, p *part) error {
	events, err := u.checkIDs(ctx, p)
	if err != nil {
		return err
	}
	if err := u.checkSamples(ctx, p); err != nil {
		return err
	}
	if err := u.checkZones(ctx, p); err != nil {
		return err
	}
	if err := u.checkOverlaps(ctx, p); err != nil {
		return err
	}
	files := u.newFileMerger(p, func(r row) error { return u.batcher.add(ctx, r) })
	superseded, err := eachWinner(p.sorter, files.add)
	if err != nil {
		return err
	}
	if err := files.flush(); err != nil {
		return err
	}
	u.reply.Superseded += superseded
	u.reply.Common += files.dropped
	if err := u.batcher.flush(ctx); err != nil {
		return err
	}
	return u.move(ctx, events)
}

// checkSamples looks for stored samples that come back with other tags, or changed by a spreadsheet.
func (u *upload) checkSamples(ctx context.Context, p *part) error {
	statuses := newChangedTagGuard(u.target, u.identity)
	if !p.needsGuard && !statuses.hasKeys() && len(u.identity.NewTags)+len(u.identity.DroppedTags) == 0 {
		return nil
	}
	changes := &guard{target: u.target, moves: u.identity.Moves}
	tags := &tagGuard{target: u.target, identity: u.identity, checksEvents: p.meetsPlainSamples}
	if _, err := eachWinner(p.sorter, func(r row) error {
		return cmp.Or(tags.add(ctx, r), changes.add(ctx, r), statuses.add(ctx, r))
	}); err != nil {
		return err
	}
	return cmp.Or(tags.finish(ctx), changes.finish(ctx), statuses.finish(ctx))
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
