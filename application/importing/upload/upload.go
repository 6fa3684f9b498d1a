// Package upload is the client's side of an import. It sorts the rows of all files, checks them, and cuts them into
// requests that may each be repeated. ../DESIGN.md gives the reasons.
package upload

import (
	"context"
	"math"

	"github.com/raftmetrics/raftmetrics/application/importing/advice"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/revision"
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
	othersMax       int // samples of a metric that are read whatever their source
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
		othersMax: 50_000,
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
			up.identity = input.Identity()
			if err := up.store(ctx, p); err != nil {
				return err
			}
			p = up.newPart()
		}
		return p.add(r, input)
	}); err != nil {
		return inbound.UploadReply{}, err
	}
	up.identity = input.Identity()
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

	hasDatabases      bool // points of several, which may collide
	mayBeRespelled    bool // some row
	events            int  // rows with IDs
	meetsPlainSamples bool // the server has samples without IDs in the time range of those

	// These describe the rows that are no points, and have a time. They have one mode.
	times    metric.Interval
	mode     merge.Mode
	input    revision.Input
	extents  []*revision.Extent // by the number of a series: that of the last file which has it
	keys     revision.Keys      // of keysFile
	keysFile uint32

	firstFile, lastFile uint32 // with plain rows
}

func (u *upload) newPart() *part {
	return &part{
		sorter: newSorter(u.shared, u.limits, bySlot), times: metric.NoTime,
		firstFile: math.MaxUint32, keysFile: math.MaxUint32,
	}
}

func (p *part) add(r row, input inbound.ImportInput) error {
	number := p.numberOf(r.Series)
	p.hasDatabases = p.hasDatabases || (r.IsPoint && r.Source > 0)
	p.mayBeRespelled = p.mayBeRespelled || mayBeRespelled(r)
	if !r.ID.IsZero() {
		p.events++
	}
	if !r.IsPoint && r.At != merge.Untimed {
		p.times = p.times.Hull(metric.Instant(int64(r.At)))
		p.mode = r.Mode
		p.extentOf(r, number, input).AddTime(r.At)
	}
	if isPlain(r) {
		p.firstFile, p.lastFile = min(p.firstFile, r.Source), max(p.lastFile, r.Source)
	}
	return p.addNumbered(r, number)
}

// extentOf adds the series of a row to p.input, once for each file as far as it has a number.
func (p *part) extentOf(r row, number uint32, input inbound.ImportInput) *revision.Extent {
	for len(p.extents) <= int(number) {
		p.extents = append(p.extents, nil)
	}
	if e := p.extents[number]; number > 0 && e != nil && e.File == r.Source {
		return e
	}
	if p.keysFile != r.Source {
		p.keys, p.keysFile = input.Identity().Sources, r.Source
	}
	p.extents[number] = p.input.AddSeries(r.Source, r.Series, p.keys)
	return p.extents[number]
}

// isPlain reports whether a row is identified by nothing but its series, time and value.
func isPlain(r row) bool { return !r.IsPoint && r.ID.IsZero() && r.At != merge.Untimed }

// store checks a part, and then sends it.
func (u *upload) store(ctx context.Context, p *part) error {
	events, err := u.checkIDs(ctx, p)
	if err != nil {
		return err
	}
	for _, check := range []func(context.Context, *part) error{
		u.checkDatabases, u.checkSpellings, u.checkZones, u.checkFiles,
		u.compare, // It comes last, because it may delete.
	} {
		if err := check(ctx, p); err != nil {
			return err
		}
	}
	files := u.newFileMerger(p, func(r row) error {
		if u.identity.Syncs {
			r.Mode = merge.Replace
		}
		return u.batcher.add(ctx, r)
	})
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

// checkDatabases stops if two databases have a point of the same series and time.
func (u *upload) checkDatabases(ctx context.Context, p *part) error {
	if !p.hasDatabases {
		return nil
	}
	_, err := eachWinner(p.sorter, func(row) error { return ctx.Err() })
	return err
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
