package span

import (
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// markMax bounds how long a read tries to mark a day.
const markMax = 2 * time.Second

// markDamage marks the day of which a scan has found an object missing or damaged, even if another node still has it in
// its cache.
func (a *attempt) markDamage(ctx context.Context, view archive.View, failure error) {
	v, damaged := outbound.DamagedVersion(failure, view.Versions)
	if s := a.View.Archive(); !damaged || s.URL != view.URL || slices.Contains(s.Damaged, v.Day) {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), markMax) // Another piece may fail, too.
	defer cancel()
	checked := archive.Checked{Version: v, Damaged: true}
	_ = a.Leader.ChangeArchive(ctx, archive.Change{Checked: &checked}) // The next read tries again.
}

// withoutDamaged omits the marked days, each of which would cost an optional read the other days of its piece.
func withoutDamaged(versions []archive.Version, s archive.State, omit func(error)) []archive.Version {
	return slices.DeleteFunc(slices.Clone(versions), func(v archive.Version) bool {
		_, damaged := slices.BinarySearch(s.Damaged, v.Day)
		if damaged {
			omit(fault.Newf(fault.Unavailable, "archive_object_damaged",
				"objects of the archived day %s are missing or damaged; see raftmetrics archive verify", v.Day))
		}
		return damaged
	})
}
