package senders

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/sender"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// The list is one config object.
	documentKind = "senders"
	documentName = "separated"
	// updateMax bounds a change of the list, including its retries.
	updateMax = 10 * time.Second
)

var (
	errChanged  = fault.New(fault.Conflict, "document_changed", "")
	errNotFound = fault.New(fault.NotFound, "separation_not_found",
		"no separated senders have this ID; GET /senders lists those that are")
	errRemovalBelowLevel = fault.Newf(fault.Conflict, "upgrade_needed",
		"removing this entry needs format level %d, or running processes would count their totals twice; "+
			"run raftmetrics upgrade once all nodes have this version", cluster.SendersLevel)
)

// storedList is the list as this node knew it before stale was closed.
type storedList struct {
	sender.List
	revision uint64
	stale    <-chan struct{}
}

// list returns the list as this node knows it. If that cannot be read, it is the last one that could.
func (s *Service) list() *storedList {
	known := s.cached.Load()
	if known == nil {
		known = &storedList{}
	} else if !isClosed(known.stale) {
		return known
	}
	next := *known
	next.stale = s.config.Documents.Changed()
	d, err := s.config.Documents.Get(documentKind, documentName)
	if err == nil && d.Revision != known.revision {
		next.revision = d.Revision
		if list, err := decode(d.Content); err == nil {
			next.List = list
		}
	}
	s.cached.Store(&next)
	return &next
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// update stores the list that change returns, unless it reports no change. change is called again if another node was
// faster.
func (s *Service) update(ctx context.Context, change func(*sender.List) (sender.List, bool)) error {
	ctx, cancel := context.WithTimeout(ctx, updateMax)
	defer cancel()
	select {
	case s.updating <- struct{}{}:
		defer func() { <-s.updating }()
	case <-ctx.Done():
		return outbound.FaultOf(ctx.Err())
	}
	for {
		known := s.list()
		next, changed := change(&known.List)
		if !changed {
			return nil
		}
		content, err := encode(next.WithoutExpired(s.now()))
		if err != nil {
			return err
		}
		_, err = s.config.Documents.Put(ctx, outbound.Document{
			Kind: documentKind, Name: documentName, Revision: known.revision, Content: content,
		})
		if !errors.Is(err, errChanged) {
			return err
		}
		if err := s.config.Documents.Fence(ctx); err != nil {
			return err
		}
	}
}

// separate adds entries to the list, for the series that their writer may write. Where that can never succeed, as in a
// full list, it returns no error: the caller then finds them missing.
func (s *Service) separate(ctx context.Context, writable metric.Part, found []sender.Entry) error {
	if len(found) == 0 {
		return nil
	}
	if s.config.Members.FormatLevel() >= cluster.SendersLevel {
		for i := range found {
			found[i].Within = writable
		}
	}
	err := s.update(ctx, func(l *sender.List) (sender.List, bool) { return l.With(found) })
	kind := fault.KindOf(err)
	if err == nil || kind == fault.Exhausted || kind == fault.Invalid {
		return nil
	}
	return fault.Wrap(err, fault.Unavailable, "senders_not_separated",
		"several senders share a series, and the cluster cannot separate them at present; try again")
}

// Separations implements inbound.Separations.
func (s *Service) Separations(ctx context.Context) ([]sender.Entry, error) {
	if err := s.config.Documents.Fence(ctx); err != nil {
		return nil, err
	}
	return s.list().Entries(), nil
}

// RemoveSeparation implements inbound.Separations.
func (s *Service) RemoveSeparation(ctx context.Context, id string) error {
	if err := s.config.Documents.Fence(ctx); err != nil {
		return err
	}
	leavesRemnant := slices.ContainsFunc(s.list().Entries(), func(e sender.Entry) bool {
		return e.Database == "" && e.ID() == id
	})
	if leavesRemnant && s.config.Members.FormatLevel() < cluster.SendersLevel {
		return errRemovalBelowLevel
	}
	found := false
	err := s.update(ctx, func(l *sender.List) (next sender.List, _ bool) {
		next, found = l.Without(id, s.now())
		return next, found
	})
	if err == nil && !found {
		return errNotFound
	}
	return err
}
