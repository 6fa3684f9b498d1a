package cluster_test

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

func TestMismatchedSettings(t *testing.T) {
	shards, err := shard.NewMap(64, 16)
	if err != nil {
		t.Fatal(err)
	}
	b := cluster.Blueprint{ClusterID: "c", Shards: shards, ReplicationFactor: 3}
	for _, tc := range []struct {
		given cluster.Settings
		want  cluster.Difference
	}{
		{cluster.Settings{}, cluster.Difference{}},
		{cluster.Settings{Shards: 64, MetricSpread: 16, ReplicationFactor: 3, Storage: "duckdb"}, cluster.Difference{}},
		{cluster.Settings{Shards: 4}, cluster.Difference{Setting: cluster.SettingShards, Node: "4", Cluster: "64"}},
		{cluster.Settings{MetricSpread: 99}, cluster.Difference{
			Setting: cluster.SettingMetricSpread, Node: "64", Cluster: "16",
		}},
		{cluster.Settings{ReplicationFactor: 1}, cluster.Difference{
			Setting: cluster.SettingReplicationFactor, Node: "1", Cluster: "3",
		}},
		{cluster.Settings{Storage: "memory"}, cluster.Difference{
			Setting: cluster.SettingStorage, Node: "memory", Cluster: "duckdb",
		}},
	} {
		if got, differs := b.Differs(tc.given, "duckdb"); got != tc.want ||
			differs != (tc.want != cluster.Difference{}) {
			t.Errorf("%+v: %+v (%v), want %+v", tc.given, got, differs, tc.want)
		}
	}
}
