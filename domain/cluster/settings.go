package cluster

import "strconv"

// Settings are the options of a node that must equal those of its cluster. A zero value means that the option was not
// set, and the node uses the cluster's value. FormatLevel is not an option, but the highest level that the node reads.
// It is 0 on versions that read only the first level.
type Settings struct {
	Shards            int
	MetricSpread      int
	ReplicationFactor int
	Storage           string
	FormatLevel       FormatLevel
}

// The names of settings in a Difference. Their options have the same names in upper case.
const (
	SettingShards            = "shards"
	SettingMetricSpread      = "metric_spread"
	SettingReplicationFactor = "replication_factor"
	SettingStorage           = "storage"
)

// Difference is a setting with one value on a node and another in the cluster.
type Difference struct{ Setting, Node, Cluster string }

// Differs returns the first setting in which a node differs from a cluster of this blueprint and storage, or false if
// there is none.
func (b Blueprint) Differs(s Settings, storage string) (Difference, bool) {
	for _, o := range []struct {
		name          string
		node, cluster int
	}{
		{SettingShards, s.Shards, b.Shards.Count()},
		{SettingMetricSpread, min(s.MetricSpread, b.Shards.Count()), b.Shards.Spread()},
		{SettingReplicationFactor, s.ReplicationFactor, b.ReplicationFactor},
	} {
		if o.node != 0 && o.node != o.cluster {
			return Difference{o.name, strconv.Itoa(o.node), strconv.Itoa(o.cluster)}, true
		}
	}
	if s.Storage != "" && s.Storage != storage {
		return Difference{SettingStorage, s.Storage, storage}, true
	}
	return Difference{}, false
}
