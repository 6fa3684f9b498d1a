package archive

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// verifyTurn is how long one call of Verify begins further days.
const verifyTurn = 5 * time.Second

// Admin implements inbound.Archive, on any node.
type Admin struct{ Config }

var _ inbound.Archive = (*Admin)(nil)

// NewAdmin returns the administration of the cluster's archive.
func NewAdmin(c Config) *Admin { return &Admin{c} }

// Status implements inbound.Archive.
func (a *Admin) Status(context.Context) (inbound.ArchiveStatus, error) { return a.Known(), nil }

// Known returns, at once, the status as this node knows it.
func (a *Admin) Known() inbound.ArchiveStatus {
	status := inbound.ArchiveStatus{State: a.state()}
	now, ok := a.Replies.Times().Earliest()
	if !ok || status.Role != archive.Writer {
		return status
	}
	if until, held := status.HeldUntil(now); held {
		status.StartsAt = until
	} else if status.Written > archive.DayMin {
		status.DaysBehind = int(max(olderThan(status.After, now)-status.Written, 0))
	}
	return status
}

// fresh returns the current state.
func (a *Admin) fresh(ctx context.Context) (archive.State, error) {
	if !a.Cluster.State().Enabled(cluster.Archive) {
		return archive.State{}, ErrUpgradeNeeded
	}
	err := a.Cluster.Fence(ctx)
	return a.state(), err
}

// ErrUpgradeNeeded is cluster.ErrNoArchiveYet with the way out.
var ErrUpgradeNeeded = cluster.ErrNoArchiveYet.WithKindAndMessage(fault.Conflict,
	cluster.ErrNoArchiveYet.Message()+" with POST /cluster/upgrade")

// Set implements inbound.Archive.
func (a *Admin) Set(ctx context.Context, req inbound.ArchiveRequest) (inbound.ArchiveStatus, error) {
	s, err := a.fresh(ctx)
	if err != nil {
		return inbound.ArchiveStatus{}, err
	}
	c := archive.Configure{From: s.Settings, Step: s.Step}
	if !req.Off {
		if err := a.prepare(ctx, s, req, &c); err != nil {
			return inbound.ArchiveStatus{}, err
		}
	}
	err = a.Cluster.ChangeArchive(ctx, archive.Change{Configure: &c})
	return a.Known(), err
}

// prepare fills in the new settings and checks them.
func (a *Admin) prepare(ctx context.Context, s archive.State, req inbound.ArchiveRequest, c *archive.Configure) error {
	c.To.URL, c.To.After = cmp.Or(req.URL, s.URL), cmp.Or(req.After, s.After, archive.AfterDefault)
	c.To.KeepLocal = cmp.Or(req.KeepLocal, s.KeepLocal, max(archive.KeepLocalDefault, c.To.After))
	if err := c.To.Check(); err != nil {
		return err
	}
	if req.URL != "" {
		o, err := a.open(req.URL)
		if err != nil {
			return err
		}
		if c.To.URL = o.URL(); c.To.URL != s.URL {
			if err := a.checkStore(ctx, o, s); err != nil {
				return err
			}
		}
	}
	switch now, known := a.Replies.Times().Earliest(); {
	case req.Start:
	case s.Enabled():
		c.HeldSince = s.HeldSince
	case !known:
		return fault.New(fault.Unavailable, "time_unknown", "this node does not know the cluster time yet; try again")
	default:
		var err error
		c.HeldSince, err = a.hold(ctx, c.To, now)
		return err
	}
	return nil
}

// checkStore returns an error unless the archive can continue in another store.
func (a *Admin) checkStore(ctx context.Context, o objects, s archive.State) error {
	if !s.Enabled() || s.Written == archive.DayMin {
		if err := o.Init(ctx); err != nil {
			return err
		}
		_, err := o.generation(ctx)
		return err
	}
	_, err := a.checkComplete(ctx, o, s)
	return err
}

// checkComplete returns the store's generation, or an error unless it has every object of the state in its full size.
func (a *Admin) checkComplete(ctx context.Context, o objects, s archive.State) (uint64, error) {
	generation, err := o.generation(ctx)
	if err != nil {
		return 0, err
	}
	if generation < s.Generation {
		return 0, o.errForeign("it lacks the writer's generation")
	}
	sizes := map[string]int64{}
	if err := o.List(ctx, daysPrefix, func(info outbound.ObjectInfo) error {
		sizes[info.Name] = info.Bytes
		return nil
	}); err != nil {
		return 0, err
	}
	for _, v := range s.Versions {
		if slices.Contains(s.Damaged, v.Day) {
			continue
		}
		manifest, err := a.Files.Manifest(ctx, o.URL(), v)
		if err != nil {
			return 0, err
		}
		for _, object := range manifest.Objects {
			if sizes[object.Name] != object.Bytes {
				return 0, o.errForeign(object.Name + " is missing or incomplete")
			}
		}
	}
	return generation, nil
}

// Adopt implements inbound.Archive.
func (a *Admin) Adopt(ctx context.Context) (inbound.ArchiveStatus, error) {
	s, err := a.fresh(ctx)
	switch {
	case err != nil:
	case !s.Enabled():
		err = archive.ErrNone
	case s.Role == archive.Attaching:
		err = fault.New(fault.Conflict, "archive_attaching",
			"the cluster is not attached to its archive yet; the archive's status says why")
	default:
		err = a.adopt(ctx, s)
	}
	return a.Known(), err
}

func (a *Admin) adopt(ctx context.Context, s archive.State) error {
	o, err := a.open(s.URL)
	if err != nil {
		return err
	}
	generation, err := a.checkComplete(ctx, o, s)
	if err != nil || s.Role == archive.Writer && generation == s.Generation {
		return err
	}
	// The fence comes first, so that the index which is pinned is the former writer's last.
	if err := o.claim(ctx, generation+1, a.Cluster.State().Blueprint().ClusterID); err != nil {
		return err
	}
	last, published, err := o.current(ctx)
	if err == nil && published {
		err = o.pin(ctx, last.State)
	}
	if err != nil {
		return err
	}
	return a.step(ctx, s, archive.Step{Write: generation + 1})
}

// Verify implements inbound.Archive.
func (a *Admin) Verify(ctx context.Context, from archive.Day) (result inbound.ArchiveVerification, err error) {
	s, err := a.fresh(ctx)
	if err != nil {
		return result, err
	}
	if !s.Enabled() {
		return result, archive.ErrNone
	}
	end := a.Clock.Monotonic() + verifyTurn
	for _, v := range s.Between(from, s.Written) {
		if result.Days > 0 && a.Clock.Monotonic() >= end {
			result.More, result.Next = true, v.Day
			break
		}
		if err := a.check(ctx, s, v); isDamage(err) {
			result.Damaged = append(result.Damaged, inbound.DamagedDay{Day: v.Day, Reason: fault.From(err).Message()})
		} else if err != nil {
			return result, err
		}
		result.Days++
	}
	return result, nil
}
