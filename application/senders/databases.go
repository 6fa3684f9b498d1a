package senders

import (
	"context"
	"maps"
	"slices"

	"github.com/raftmetrics/raftmetrics/application/ingest"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/sender"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// The tag of a separated database, and the one that it gets in a series that has the first already.
const (
	databaseTag      = "db"
	otherDatabaseTag = "influx_db"
)

// TagDatabase implements inbound.Senders.
func (s *Service) TagDatabase(
	ctx context.Context, database string, observations []metric.Observation,
) (rejected []int, _ error) {
	if database == "" {
		return nil, nil
	}
	permission, err := inbound.PermissionOf(ctx)
	if err != nil {
		return nil, err
	}
	found, mixed := s.observeDatabase(permission.Writes, database, observations)
	if err := s.separate(ctx, permission.Writes, found); err != nil {
		return nil, err
	}
	list := s.list()
	if !list.HasDatabase(database) && len(mixed) == 0 {
		return nil, nil
	}
	applied := map[sender.Identity]sender.Entry{}
	for i, o := range observations {
		series := o.Series()
		entry := list.Find(sender.DatabaseKey(database, series.Name().String()), series)
		if entry.By == sender.None {
			if len(mixed) > 0 && mixed[series.KeyHash()] {
				rejected = append(rejected, i)
			}
			continue
		}
		applied[entry.Identity()] = entry
		// A series at the limit of its tags stays as it is.
		if tagged, err := withDatabase(series, database); err == nil {
			observations[i] = o.In(tagged)
		}
	}
	s.NoteApplied(ctx, slices.Collect(maps.Values(applied)))
	return rejected, nil
}

// observeDatabase returns the entries that a write shows to be missing, and the key hashes of the series in which the
// write would be mixed without them.
func (s *Service) observeDatabase(
	writable metric.Part, database string, observations []metric.Observation,
) (found []sender.Entry, mixed map[uint64]bool) {
	list := s.list()
	now := s.now()
	s.databases.Lock()
	defer s.databases.Unlock()
	if s.databases.removals != list.Removals() {
		s.databases.removals = list.Removals()
		s.databases.Databases = sender.Databases{}
	}
	number, isOnly := s.databases.Begin(database)
	if isOnly {
		return nil, nil
	}
	s.databases.HasPeers = len(s.config.Members.NodeIDs()) > 1
	hasEntries := list.HasDatabase(database)
	mixed = map[uint64]bool{}
	isFound := map[sender.Key]bool{}
	for i := range observations {
		series := observations[i].Series()
		hash := ingest.KeyHash(series)
		if !s.databases.IsContested(number, hash) || !writable.Has(series) {
			continue
		}
		if hasEntries && list.Find(sender.DatabaseKey(database, series.Name().String()), series).By != sender.None {
			continue
		}
		entries, isMixed := s.databases.Observe(number, hash, observations[i].At(now))
		if isMixed {
			mixed[series.KeyHash()] = true
		}
		for _, entry := range entries {
			if !isFound[entry.Key] && list.Find(entry.Key, series).By == sender.None {
				isFound[entry.Key] = true
				found = append(found, entry)
			}
		}
	}
	return found, mixed
}

func withDatabase(series metric.Series, database string) (metric.Series, error) {
	tag := metric.Tag{Key: databaseTag, Value: database}
	if _, isTaken := series.Tags().Get(databaseTag); isTaken {
		tag.Key = otherDatabaseTag
	}
	tags, err := metric.NewTags(append(series.Tags().All(), tag))
	if err != nil {
		return series, err
	}
	return metric.NewSeries(series.Name(), tags)
}
