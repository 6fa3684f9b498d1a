package senders

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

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
)

// These types are the stored form of the list.
type (
	listJSON struct {
		Entries  []entryJSON `json:"entries"`
		Removals uint64      `json:"removals,omitzero"`
	}
	entryJSON struct {
		Job       string `json:"job,omitzero"`
		Instance  string `json:"instance,omitzero"`
		Scope     string `json:"scope,omitzero"`
		Database  string `json:"database,omitzero"`
		Metric    string `json:"metric,omitzero"`
		By        uint8  `json:"by"`
		MixedFrom int64  `json:"from"`
		MixedTo   int64  `json:"to"`
	}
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
func (s *Service) update(ctx context.Context, change func(sender.List) (sender.List, bool)) error {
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
		next, changed := change(known.List)
		if !changed {
			return nil
		}
		content, err := encode(next)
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

// separate adds entries to the list. Where that can never succeed, as in a full list, it returns no error: the samples
// are then stored as they are.
func (s *Service) separate(ctx context.Context, found []sender.Entry) error {
	if len(found) == 0 {
		return nil
	}
	err := s.update(ctx, func(l sender.List) (sender.List, bool) { return l.With(found) })
	if kind := fault.KindOf(
		err,
	); err == nil || kind == fault.Exhausted || kind == fault.Conflict ||
		kind == fault.Invalid {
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
	found := false
	err := s.update(ctx, func(l sender.List) (sender.List, bool) {
		l, found = l.Without(id)
		return l, found
	})
	if err == nil && !found {
		return errNotFound
	}
	return err
}

func encode(l sender.List) ([]byte, error) {
	stored := listJSON{Removals: l.Removals()}
	for _, e := range l.Entries() {
		stored.Entries = append(stored.Entries, entryJSON{
			Job: e.Job, Instance: e.Instance, Scope: e.Scope, Database: e.Database, Metric: e.Metric,
			By: uint8(e.By), MixedFrom: int64(e.MixedFrom), MixedTo: int64(e.MixedTo),
		})
	}
	content, err := json.Marshal(stored)
	if err != nil {
		return nil, fmt.Errorf("encode the separated senders: %w", err)
	}
	return content, nil
}

func decode(content []byte) (sender.List, error) {
	var stored listJSON
	if err := json.Unmarshal(content, &stored); err != nil {
		return sender.List{}, fmt.Errorf("decode the separated senders: %w", err)
	}
	entries := make([]sender.Entry, len(stored.Entries))
	for i, e := range stored.Entries {
		entries[i] = sender.Entry{
			Key: sender.Key{Job: e.Job, Instance: e.Instance, Scope: e.Scope, Database: e.Database, Metric: e.Metric},
			By: sender.Separation(
				e.By,
			),
			MixedFrom: metric.Timestamp(e.MixedFrom),
			MixedTo:   metric.Timestamp(e.MixedTo),
		}
	}
	return sender.NewList(entries, stored.Removals), nil
}
