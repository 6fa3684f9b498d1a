package ledger

import (
	"slices"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// damageShownFor is how long a damaged record is a problem after it was first read.
	damageShownFor = time.Hour
	// damagedMax bounds the damaged records that are remembered.
	damagedMax = 1000
)

// damage has the damaged records that this node has read, with the monotonic time of the first read.
type damage struct {
	sync.Mutex
	found map[recordID]time.Duration
}

type recordID struct {
	kind, key string
	version   metric.Timestamp
}

// ReportDamaged implements outbound.NotificationStore.
func (l *Ledger) ReportDamaged(kind string, record outbound.NotificationRecord) {
	l.damage.Lock()
	defer l.damage.Unlock()
	id := recordID{kind: kind, key: record.Key, version: record.Version}
	if _, known := l.damage.found[id]; known {
		return
	}
	if l.damage.found == nil || len(l.damage.found) == damagedMax {
		l.damage.found = map[recordID]time.Duration{}
	}
	l.damage.found[id] = l.clock.Monotonic()
}

// DamagedKinds returns the sorted kinds of the damaged records that were found recently, without blocking.
func (l *Ledger) DamagedKinds() (kinds []string) {
	l.damage.Lock()
	defer l.damage.Unlock()
	for id, at := range l.damage.found {
		if l.clock.Monotonic()-at < damageShownFor {
			kinds = append(kinds, id.kind)
		}
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}
