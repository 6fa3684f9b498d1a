package backupfile

import (
	"context"
	"io"
	"regexp"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Objects are a node's scheduled backups in an object store, named raftmetrics-<cluster>-<node>-<time>.tar. A restored
// cluster often has the options and node names of its original; the cluster's id keeps it from pruning that one's
// backups.
type Objects struct {
	store outbound.ObjectStore
	names naming
}

var _ outbound.BackupStore = Objects{}

// Owner is the node that makes backups.
type Owner struct{ ClusterID, Node string }

// NewObjects returns the backups of owner in store.
func NewObjects(store outbound.ObjectStore, owner Owner) Objects {
	return Objects{store: store, names: namingOf(owner.ClusterID + "-" + owner.Node)}
}

// List implements outbound.BackupStore.
func (o Objects) List(ctx context.Context) ([]time.Time, error) {
	var all []time.Time
	err := o.store.List(ctx, string(o.names), func(object outbound.ObjectInfo) error {
		if at, own := o.names.parse(object.Name); own {
			all = append(all, at)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	slices.SortFunc(all, time.Time.Compare)
	return all, nil
}

// Add implements outbound.BackupStore.
func (o Objects) Add(ctx context.Context, at time.Time, write func(io.Writer) error) error {
	return o.store.Create(ctx, o.names.of(at), write)
}

// Remove implements outbound.BackupStore.
func (o Objects) Remove(ctx context.Context, at time.Time) error {
	return o.store.Delete(ctx, o.names.of(at))
}

var objectName = regexp.MustCompile(`(?:^|/)raftmetrics-([0-9a-f]{32})-[^/]+-(\d{8}T\d{6}Z)\.tar$`)

// ParseObjectName returns the cluster and the time that the name of a scheduled backup in an object store records.
func ParseObjectName(name string) (clusterID string, at time.Time, ok bool) {
	parts := objectName.FindStringSubmatch(name)
	if parts == nil {
		return "", at, false
	}
	at, err := time.Parse(timeLayout, parts[2])
	return parts[1], at, err == nil
}
