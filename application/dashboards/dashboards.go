// Package dashboards stores the console's dashboards in the cluster state.
package dashboards

import (
	"context"
	"maps"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// kind is the kind of the config objects that hold dashboards.
const kind = "dashboard"

// Service implements inbound.Dashboards.
type Service struct {
	documents outbound.Documents
	memory    aggregate.MemoryBudget
	cluster   Cluster
	decoding  chan struct{} // has a value during a read
}

var _ inbound.Dashboards = (*Service)(nil)

// New returns a service that stores dashboards in documents, and charges memory with those that it reads.
func New(documents outbound.Documents, memory aggregate.MemoryBudget, cluster Cluster) *Service {
	return &Service{documents: documents, memory: memory, cluster: cluster, decoding: make(chan struct{}, 1)}
}

// EachDashboard implements inbound.Dashboards.
func (s *Service) EachDashboard(ctx context.Context, use func(inbound.Dashboard) error) error {
	sizes, err := s.fencedSizes(ctx)
	if err != nil || len(sizes) == 0 {
		return err
	}
	if err := s.reserve(ctx, slices.Max(slices.Collect(maps.Values(sizes)))); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(sizes)) {
		d, err := s.read(ctx, name)
		if fault.KindOf(err) == fault.NotFound { // removed meanwhile
			continue
		}
		if err != nil {
			return err
		}
		if err := use(d); err != nil {
			return err
		}
	}
	return nil
}

// Dashboard implements inbound.Dashboards.
func (s *Service) Dashboard(ctx context.Context, name string) (inbound.Dashboard, error) {
	sizes, err := s.fencedSizes(ctx)
	if err != nil {
		return inbound.Dashboard{}, err
	}
	if err := s.reserve(ctx, sizes[name]); err != nil {
		return inbound.Dashboard{}, err
	}
	return s.read(ctx, name)
}

func (s *Service) fencedSizes(ctx context.Context) (map[string]int, error) {
	if err := s.documents.Fence(ctx); err != nil {
		return nil, err
	}
	return s.documents.Sizes(kind)
}

// reserve takes the memory for a dashboard of this stored size until ctx ends.
func (s *Service) reserve(ctx context.Context, size int) error {
	bytes := inbound.DashboardMemoryFactor * int64(size)
	if err := s.memory.Take(bytes); err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = s.memory.Take(-bytes) }) // releasing cannot fail
	return nil
}

// read decodes one dashboard at a time. Decoding does not yield, so writes would queue behind all listings.
func (s *Service) read(ctx context.Context, name string) (inbound.Dashboard, error) {
	select {
	case s.decoding <- struct{}{}:
		defer func() { <-s.decoding }()
	case <-ctx.Done():
		return inbound.Dashboard{}, outbound.FaultOf(ctx.Err())
	}
	d, err := s.documents.Get(kind, name)
	if err != nil {
		return inbound.Dashboard{}, err
	}
	return decode(d)
}

// SetDashboard implements inbound.Dashboards.
func (s *Service) SetDashboard(ctx context.Context, d inbound.Dashboard) (inbound.Dashboard, error) {
	if err := validate(d); err != nil {
		return inbound.Dashboard{}, err
	}
	if replacesContent(d) && d.Markers != nil && d.SharedWith != nil {
		return s.put(ctx, d)
	}
	return s.update(ctx, d)
}

// replacesContent reports whether a change keeps at most the markers and the sharing of a stored dashboard.
func replacesContent(d inbound.Dashboard) bool {
	return d.Variables != nil && (d.Revision == 0 || d.Revision == inbound.AnyRevision)
}

// update changes the stored dashboard, and keeps what d omits. The write is conditional on the revision that was read,
// so that it undoes no concurrent change of that. A caller that named no revision expects no conflict: for it the write
// is retried until ctx ends.
func (s *Service) update(ctx context.Context, d inbound.Dashboard) (inbound.Dashboard, error) {
	keepsVariables := d.Variables == nil
	keepsImport := !replacesContent(d)
	keepsOmitted := keepsImport && d.Omitted == nil
	keepsMarkers := d.Markers == nil
	keepsSharing := d.SharedWith == nil
	unconditional := d.Revision == inbound.AnyRevision
	for {
		current, err := s.readBeside(ctx, d)
		if err != nil && fault.KindOf(err) != fault.NotFound {
			return inbound.Dashboard{}, err
		}
		isOfCurrent := !unconditional && d.Revision == current.Revision
		if isOfCurrent && current.Imported && !d.Imported {
			return inbound.Dashboard{}, errImportedMissing
		}
		d.Imported = d.Imported || (keepsImport && current.Imported)
		if keepsVariables {
			d.Variables = current.Variables
		}
		if keepsOmitted {
			d.Omitted = current.Omitted
		}
		if keepsMarkers {
			d.Markers = current.Markers
		}
		if keepsSharing {
			d.SharedWith = current.SharedWith
		}
		if unconditional {
			d.Revision = current.Revision
		}
		stored, err := s.put(ctx, d)
		if !unconditional || err == nil || fault.From(err).Code() != "document_changed" || ctx.Err() != nil {
			return stored, err
		}
	}
}

// readBeside returns the dashboard that a change replaces. The caller holds memory for the change, so only what the
// stored one has beyond that is reserved; otherwise a large request would compete with itself.
func (s *Service) readBeside(ctx context.Context, change inbound.Dashboard) (inbound.Dashboard, error) {
	sizes, err := s.fencedSizes(ctx)
	if err != nil {
		return inbound.Dashboard{}, err
	}
	encoded, err := encode(change)
	if err != nil {
		return inbound.Dashboard{}, err
	}
	ctx, release := context.WithCancel(ctx)
	defer release()
	if err := s.reserve(ctx, max(0, sizes[change.Name]-len(encoded.Content))); err != nil {
		return inbound.Dashboard{}, err
	}
	return s.read(ctx, change.Name)
}

func (s *Service) put(ctx context.Context, d inbound.Dashboard) (inbound.Dashboard, error) {
	if err := checkSharing(d); err != nil {
		return inbound.Dashboard{}, err
	}
	if err := s.checkCurrentLevel(ctx, d); err != nil {
		return inbound.Dashboard{}, err
	}
	d.Imported = d.Imported || usesImportedFields(d)
	d.Version = versionOf(d)
	document, err := encode(d)
	if err != nil {
		return inbound.Dashboard{}, err
	}
	stored, err := s.documents.Put(ctx, document)
	if err != nil {
		return inbound.Dashboard{}, err
	}
	d.Revision = stored.Revision
	return d, nil
}

// RemoveDashboard implements inbound.Dashboards.
func (s *Service) RemoveDashboard(ctx context.Context, name string) error {
	return s.documents.Delete(ctx, kind, name, outbound.AnyRevision)
}
