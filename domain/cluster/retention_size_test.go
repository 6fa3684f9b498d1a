package cluster_test

import (
	"errors"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

func TestTrim(t *testing.T) {
	policy := metric.RetentionPolicy{Size: 1 << 30, Rules: []metric.RetentionRule{{Pattern: "forever"}}}
	if err := foundRoles(t, 4, 1, 1, 1, 0).SetRetention(policy); fault.KindOf(err) != fault.Conflict {
		t.Errorf("at format level 4: %v, want a conflict", err)
	}
	s := foundRoles(t, 6, 1, 1, 1, 0)
	if err := s.SetRetention(policy); err != nil {
		t.Fatal(err)
	}
	epoch, day := s.Retention().Epoch, metric.Trimmed{Before: archive.Day(10).Start()}
	f := func(name string, err, want error, cutoff metric.Timestamp) {
		t.Helper()
		got := s.Retention().Cutoffs(0)
		if !errors.Is(err, want) || got.Default != cutoff || got.Rules[0].Before != metric.TimestampMin {
			t.Errorf("%s: %v, %+v, want %v, %v", name, err, got, want, cutoff)
		}
	}
	const none = metric.TimestampMin
	f("former policy", s.Trim(cluster.Trim{Epoch: epoch - 1, To: day}), cluster.ErrTrimOutdated, none)
	f("first node", s.Trim(cluster.Trim{Epoch: epoch, To: day}), nil, day.Before)
	f("second node", s.Trim(cluster.Trim{Epoch: epoch, To: day}), cluster.ErrTrimOutdated, day.Before)
	f("same policy", s.SetRetention(policy), nil, day.Before)
	settings := archive.Settings{URL: "/archive", After: 24 * time.Hour, KeepLocal: 24 * time.Hour}
	f("new archive", s.ChangeArchive(archive.Change{Configure: &archive.Configure{To: settings}}), nil, none)
	epoch = s.Retention().Epoch
	f("expiry with an archive", s.Trim(cluster.Trim{Epoch: epoch, To: day}), cluster.ErrTrimOutdated, none)
	day.Archived = true
	f("early drop", s.Trim(cluster.Trim{Epoch: epoch, To: day}), nil, none)
	if got := s.Retention().Trimmed.DropBefore(); got != day.Before {
		t.Errorf("DropBefore=%v, want %v", got, day.Before)
	}
}

func TestConsentIsReplicatedFromLevel6(t *testing.T) {
	for level, wantTakenOver := range map[cluster.FormatLevel]bool{5: true, 6: false} {
		before := foundRoles(t, level, 4, 3, 4, 0)
		s, err := before.Drained(mustID(t, "c3"))
		if err != nil {
			t.Fatal(err)
		}
		if before.LoadMax() != 3 || s.LoadMax() != 4 || !before.IsBalanced() {
			t.Errorf("LoadMax=%d and then %d, want a balanced 3 and then 4", before.LoadMax(), s.LoadMax())
		}
		if err := s.SetRetention(metric.RetentionPolicy{Size: 1 << 30}); err != nil {
			t.Fatal(err)
		}
		if s, err = cluster.Restore(s.Record()); err != nil {
			t.Fatal(err)
		}
		node := mustID(t, "c0")
		if _, got := s.SplitShardsOn(node, s.CountedBelow(node)); (len(got) > 0) != wantTakenOver {
			t.Errorf("level %d: taken over %v, want any: %v", level, got, wantTakenOver)
		}
	}
}

// Shards lower no cut-off within an epoch, so gateways must not either.
func TestTrimOfLevel5SparesNothingUntilANewEpoch(t *testing.T) {
	s, day := foundRoles(t, 5, 1, 1, 1, 0), archive.Day(10).Start()
	policy := metric.RetentionPolicy{Size: 1 << 30, Rules: []metric.RetentionRule{{Pattern: "forever"}}}
	if err := s.SetRetention(policy); err != nil {
		t.Fatal(err)
	}
	err := s.Trim(cluster.Trim{Epoch: s.Retention().Epoch, To: metric.Trimmed{Before: day}})
	before := s.Retention().Cutoffs(0)
	if err != nil || before.Rules[0].Before != day {
		t.Errorf("at level 5: %+v, %v, want %v for the rule", before, err, day)
	}
	err = s.SetFormatLevel(6)
	got := s.Retention().Cutoffs(0)
	if err != nil || got.Epoch <= before.Epoch || got.Default != day || got.Rules[0].Before != metric.TimestampMin {
		t.Errorf("at level 6: %+v, %v, want a new epoch that spares only the rule", got, err)
	}
}
