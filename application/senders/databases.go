package senders

import (
	"context"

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
func (s *Service) TagDatabase(ctx context.Context, database string, observations []metric.Observation) error {
	if database == "" {
		return nil
	}
	permission, err := inbound.PermissionOf(ctx)
	if err != nil {
		return err
	}
	if err := s.separate(ctx, s.observeDatabase(permission.Writes, database, observations)); err != nil {
		return err
	}
	if !s.list().HasDatabase(database) {
		return nil
	}
	for i, o := range observations {
		if s.Separation(sender.DatabaseKey(database, o.Series().Name().String())).By == sender.None {
			continue
		}
		// A series at the limit of its tags stays as it is.
		if tagged, err := withDatabase(o.Series(), database); err == nil {
			observations[i] = o.In(tagged)
		}
	}
	return nil
}

// observeDatabase returns the entries that a write shows to be missing.
func (s *Service) observeDatabase(
	writable metric.Part, database string, observations []metric.Observation,
) (found []sender.Entry) {
	list := s.list()
	now := metric.Timestamp(s.config.Clock.Now().UnixMicro())
	s.databases.Lock()
	defer s.databases.Unlock()
	if s.databases.removals != list.Removals() {
		s.databases.removals = list.Removals()
		s.databases.Databases = sender.Databases{}
	}
	number, isOnly := s.databases.Begin(database)
	if isOnly {
		return nil
	}
	s.databases.HasPeers = len(s.config.Members.NodeIDs()) > 1
	hasEntries := list.HasDatabase(database)
	for i := range observations {
		series := observations[i].Series()
		hash := ingest.KeyHash(series)
		if !s.databases.IsContested(number, hash) || !writable.Has(series) {
			continue
		}
		if hasEntries && list.Find(sender.DatabaseKey(database, series.Name().String())).By != sender.None {
			continue
		}
		entry, isShared := s.databases.Observe(number, hash, observations[i].At(now))
		if isShared && list.Find(entry.Key).By == sender.None {
			found = append(found, entry)
		}
	}
	return found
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
