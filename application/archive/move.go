package archive

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// moveTurn is how long one request begins to verify further versions of a copy.
	moveTurn = 5 * time.Minute
	// moveMemory is how long after one request the next continues where that has stopped.
	moveMemory = time.Hour
	// oldStoreWait bounds the first request to the store that is left, which may be gone.
	oldStoreWait = 10 * time.Second
)

// move is what this node has verified of a copy of the archive. Reading a large one takes several requests.
type move struct {
	sync.Mutex
	url      string
	usedAt   time.Duration // monotonic
	verified map[archive.Version]bool
}

// checkCopy returns an error unless the old store can be deleted after a move to another.
func (a *Admin) checkCopy(ctx context.Context, to objects, s archive.State) error {
	if err := a.checkShared(ctx, to.URL(), s); err != nil {
		return err
	}
	others, err := a.checkPins(ctx, to, s)
	if err != nil {
		return err
	}
	if !a.move.TryLock() {
		return fault.New(fault.Conflict, "archive_moving", "this node is verifying a copy for another request")
	}
	defer a.move.Unlock()
	began := a.Clock.Monotonic()
	if a.move.url != to.URL() || began-a.move.usedAt > moveMemory {
		a.move.url = to.URL()
		a.move.verified = map[archive.Version]bool{}
	}
	defer func() { a.move.usedAt = a.Clock.Monotonic() }()
	intact := intactVersions(s)
	for i, v := range slices.Concat(intact, others) {
		if a.move.verified[v] {
			continue
		}
		if a.Clock.Monotonic()-began > moveTurn {
			return fault.Newf(fault.Conflict, "archive_move_unfinished",
				"verified %d of %d versions of days in %s; send the request to this node again to continue",
				i, len(intact)+len(others), to.URL())
		}
		switch err := a.Files.Verify(ctx, to.URL(), v); {
		case err == nil:
		case !isDamage(err):
			return err
		case i < len(intact) || !isDamage(a.Files.Verify(ctx, s.URL, v)): // No copy has what the original has lost.
			return errCopiedDay(to, v).WithCause(err)
		}
		a.move.verified[v] = true
	}
	a.move.url = ""
	return nil
}

func intactVersions(s archive.State) []archive.Version {
	return slices.DeleteFunc(slices.Clone(s.Versions), func(v archive.Version) bool {
		return slices.Contains(s.Damaged, v.Day)
	})
}

// errCopiedDay replaces the error of a damaged version, whose advice to give up the day is wrong for a copy.
func errCopiedDay(to objects, v archive.Version) *fault.Error {
	return errCopy(to, "an object in "+daysPrefix+v.Day.String()+" is missing or damaged; copy that day again; "+
		olderCopyAdvice)
}

func errCopy(to objects, why string) *fault.Error {
	return fault.Newf(fault.Conflict, "archive_unrecognized",
		"%s is not a complete copy of the archive, which stays where it is: %s", to.URL(), why)
}

// checkShared returns an error unless all nodes read a store. Only the writer may put a probe there.
func (a *Admin) checkShared(ctx context.Context, url string, s archive.State) error {
	var nodes []cluster.NodeID
	for _, n := range a.Cluster.State().Nodes() {
		nodes = append(nodes, n.ID())
	}
	read := func(v archive.Version) error { return a.Nodes.ReadManifestOn(ctx, nodes, url, v) }
	if s.Role == archive.Writer {
		if _, err := a.Prober.ProbeConditions(ctx, url); err != nil {
			return err
		}
		return a.withProbe(ctx, url, s, read)
	}
	if intact := intactVersions(s); len(intact) > 0 {
		return read(intact[0])
	}
	return nil
}

// checkPins returns an error unless the copy has the pins of the old store. It returns the versions that the copy needs
// if the old store has them: pinned ones, and those marked as damaged. A move away from a lost store compares nothing.
func (a *Admin) checkPins(ctx context.Context, to objects, s archive.State) (others []archive.Version, _ error) {
	from, names, reached := a.oldPins(ctx, s)
	if !reached {
		return nil, nil
	}
	seen := map[archive.Version]bool{}
	for _, v := range intactVersions(s) {
		seen[v] = true
	}
	add := func(versions []archive.Version) {
		for _, v := range versions {
			if !seen[v] {
				seen[v] = true
				others = append(others, v)
			}
		}
	}
	add(s.Needed())
	for _, owed := range s.Owed {
		add(owed.Versions)
	}
	for _, name := range names {
		original, err := from.read(ctx, name)
		if err != nil {
			return nil, err
		}
		copied, err := to.read(ctx, name)
		if err != nil && !hasCode(err, outbound.CodeObjectMissing) {
			return nil, err
		}
		if !bytes.Equal(copied, original) {
			return nil, errCopy(to, name+" is missing or differs, and a backup or another cluster needs it; copy it")
		}
		if pin, err := archive.DecodeIndex(original); err == nil { // The collector reports one that is invalid.
			add(pin.Needed())
		}
	}
	return others, nil
}

// oldPins lists the pins in the writer's store. Other clusters collect nothing, and need only their own days.
func (a *Admin) oldPins(ctx context.Context, s archive.State) (from objects, names []string, reached bool) {
	from, err := a.open(s.URL)
	if err != nil || s.Role != archive.Writer {
		return from, nil, false
	}
	ctx, cancel := context.WithTimeout(ctx, oldStoreWait)
	defer cancel()
	names, err = from.names(ctx, pinsPrefix)
	return from, names, err == nil
}
