package datadir

import (
	"errors"
	"maps"
	"testing"

	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func TestQuarantined(t *testing.T) {
	d := open(t, t.TempDir())
	fillRecords(t, d)
	createFiles(t, d, "shards/0/1.duckdb", "shards/1/1.duckdb", "shards/2/quarantine-2/1.duckdb")
	must(t, errors.Join(d.SaveDiverged(1), d.Retire()))
	fillRecords(t, d)
	createFiles(t, d, "shards/0/1.duckdb", "shards/0.quarantine-1/1.duckdb", "shards/3/quarantine-2/1.duckdb",
		"raftlog.damaged/1.log", "shards/notes", "quarantine/notes")
	kinds := func() map[string]outbound.QuarantineKind {
		all, err := d.Quarantined()
		must(t, err)
		got := map[string]outbound.QuarantineKind{}
		for _, q := range all {
			got[q.Path] = q.Kind
			if q.Bytes <= 0 {
				t.Errorf("%+v has no size", q)
			}
		}
		return got
	}
	want := map[string]outbound.QuarantineKind{
		"quarantine/1":          outbound.QuarantinedNode,
		"quarantine/1/shards/0": outbound.QuarantinedReplica,
		"quarantine/1/shards/1": outbound.QuarantinedUnique,
		"quarantine/1/shards/2": outbound.QuarantinedUnique,
		"shards/0.quarantine-1": outbound.QuarantinedReplica,
		"shards/3/quarantine-2": outbound.QuarantinedUnique,
		"raftlog.damaged":       outbound.QuarantinedLog,
	}
	if got := kinds(); !maps.Equal(got, want) {
		t.Errorf("Quarantined=%v, want %v", got, want)
	}
	membership, _, err := d.Membership()
	membership.ClusterID = "another"
	must(t, errors.Join(err, d.SaveMembership(membership)))
	if got := kinds(); len(got) != 4 || got["quarantine/1"] != outbound.QuarantinedUnique {
		t.Errorf("in another cluster: %v, want the former incarnation kept as a whole", got)
	}
}
