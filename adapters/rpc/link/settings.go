package link

import "github.com/raftmetrics/raftmetrics/domain/cluster"

// wireSettings is cluster.Settings in JSON.
type wireSettings struct {
	Shards            int    `json:"shards,omitempty"`
	MetricSpread      int    `json:"metric_spread,omitempty"`
	ReplicationFactor int    `json:"replication_factor,omitempty"`
	Storage           string `json:"storage,omitempty"`

	FormatLevel cluster.FormatLevel `json:"format_level,omitempty"`
}

func (w wireSettings) settings() cluster.Settings { return cluster.Settings(w) }
