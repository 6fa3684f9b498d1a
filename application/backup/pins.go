package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// A pin is named pins/KIND-CLUSTER-NODE-TIME.json. That of a scheduled backup has the time in the backup's name.
const (
	scheduledPin  = "pins/scheduled-"
	manualPin     = "pins/manual-"
	pinTimeLayout = "20060102T150405.999999Z"
	pinSuffix     = ".json"
)

// manualPinLife is how long the pin of a backup on request stays. The cluster never learns when such a backup is
// deleted, and pins without an end would keep expired and deleted samples forever.
const manualPinLife = 90 * 24 * time.Hour

// Pins keeps the objects of the archive that backups rely on from being collected. Only the archive's writer pins:
// other clusters change nothing in the store.
type Pins struct {
	Self    cluster.NodeID
	View    outbound.ClusterView
	Stores  outbound.ObjectStores
	Replies outbound.LeaderReplies
}

// open returns the archive's store, or nil if the cluster may not write to it.
func (p Pins) open(state *cluster.State) (outbound.ObjectStore, error) {
	if state.Archive().Role != archive.Writer {
		return nil, nil
	}
	return p.Stores.Open(state.Archive().URL)
}

func (p Pins) prefix(kind string, state *cluster.State) string {
	return kind + state.Blueprint().ClusterID + "-" + p.Self.String() + "-"
}

func pinName(prefix string, at time.Time) string {
	return prefix + at.UTC().Format(pinTimeLayout) + pinSuffix
}

// pinTime returns the time at the end of a pin's name.
func pinTime(name string) (time.Time, bool) {
	at, err := time.Parse(pinTimeLayout+pinSuffix, name[strings.LastIndex(name, "-")+1:])
	return at, err == nil
}

// pin stores the archive's state under the name of a backup that began at a time, and removes expired pins.
func (p Pins) pin(ctx context.Context, state *cluster.State, kind string, at time.Time) error {
	store, err := p.open(state)
	if store == nil {
		return err
	}
	// Manual pins age by the retention time, so that a wrong clock removes none.
	if guarded, known := p.Replies.Times().Earliest(); known {
		now := time.UnixMicro(int64(guarded))
		if kind == manualPin && now.After(at) {
			at = now
		}
		if err := expireManualPins(ctx, store, now.Add(-manualPinLife)); err != nil {
			return err
		}
	}
	content, err := archive.Index{State: state.Archive()}.Encode()
	if err != nil {
		return fmt.Errorf("encode the archive's state: %w", err)
	}
	return store.Create(ctx, pinName(p.prefix(kind, state), at), func(to io.Writer) error {
		_, err := to.Write(content)
		return err
	})
}

// expireManualPins also removes those of former writers, which cannot do that any more.
func expireManualPins(ctx context.Context, store outbound.ObjectStore, before time.Time) error {
	return store.List(ctx, manualPin, func(o outbound.ObjectInfo) error {
		if at, ok := pinTime(o.Name); ok && at.Before(before) {
			return store.Delete(ctx, o.Name)
		}
		return nil
	})
}

// Kept describes a node's scheduled backups after pruning.
type Kept struct {
	Times []time.Time // of the backups that are left
	Last  time.Time   // of the one that was just made
	Count int         // how many the node keeps
}

// release removes this node's scheduled pins whose backups are gone. The newest kept.Count stay in any case: their
// backups may have been moved away, or be on a disk that is not mounted.
func (p Pins) release(ctx context.Context, kept Kept) error {
	state := p.View.State()
	store, err := p.open(state)
	if store == nil {
		return err
	}
	prefix := p.prefix(scheduledPin, state)
	var times []time.Time
	err = store.List(ctx, prefix, func(o outbound.ObjectInfo) error {
		if at, ok := pinTime(o.Name); ok && o.Name == pinName(prefix, at) {
			times = append(times, at)
		}
		return nil
	})
	if err != nil {
		return err
	}
	slices.SortFunc(times, time.Time.Compare)
	for _, at := range surplus(times, kept.Last, kept.Count) {
		if !slices.ContainsFunc(kept.Times, at.Equal) {
			err = errors.Join(err, store.Delete(ctx, pinName(prefix, at)))
		}
	}
	return err
}
