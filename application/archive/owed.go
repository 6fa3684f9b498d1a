package archive

import (
	"context"
	"fmt"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// writeOwed writes the pins of the backups that could not reach the store.
func (a *Archiver) writeOwed(ctx context.Context, s archive.State, _ metric.Timestamp) (bool, error) {
	o, err := a.open(s.URL)
	if err != nil {
		return false, err
	}
	for _, pins := range s.Owed {
		for _, name := range pins.Names {
			if err := o.put(ctx, name, pins.Index()); err != nil {
				return false, err
			}
		}
		if err := a.Cluster.ChangeArchive(ctx, archive.Change{Pinned: pins.Names}); err != nil {
			return false, err
		}
	}
	return false, nil
}

// FindOwed reports, for /health, the backups whose pins are not in the store yet.
func (a *Admin) FindOwed() string {
	if s := a.state(); len(s.Owed) > 0 {
		return fmt.Sprintf("the pins of %d backup(s) are not in %s yet; the cluster writes them when it reaches the "+
			"store, and deletes nothing there until then", s.PinsOwed(), s.URL)
	}
	return ""
}
