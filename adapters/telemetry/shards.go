package telemetry

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// shardCollector reads the state of the node's replicas at each scrape.
type shardCollector struct {
	shards                                                   func() []outbound.ShardStatus
	meta                                                     func() (outbound.ShardStatus, bool)
	counter                                                  outbound.ShardWriter
	leader, serving, term, committed, applied, series, ended *prometheus.Desc
}

var _ prometheus.Collector = (*shardCollector)(nil)

// metaShard is the shard label of the meta group, which is not a shard but can also lose its leader.
const metaShard = "meta"

// WatchShards exports the status and series count of the replicas that shards returns, and the status of the meta
// group's replica if this node has one. It must be called at most once.
func (t *Telemetry) WatchShards(
	shards func() []outbound.ShardStatus, meta func() (outbound.ShardStatus, bool), counter outbound.ShardWriter,
) {
	desc := func(name, help string) *prometheus.Desc {
		return prometheus.NewDesc("raftmetrics_shard_"+name, help, []string{"shard"}, nil)
	}
	t.registry.MustRegister(&shardCollector{
		shards:    shards,
		meta:      meta,
		counter:   counter,
		leader:    desc("leader", "1 if this node's replica leads the shard, otherwise 0."),
		serving:   desc("serving", "1 if the shard has a leader and can serve reads and writes, otherwise 0."),
		term:      desc("term", "Raft term of the shard."),
		committed: desc("committed_index", "Index of the last log entry known to be committed."),
		applied:   desc("applied_index", "Index of the last log entry applied here."),
		series: desc("series",
			"Active series of the shard on this node. The limit is raftmetrics_shard_series_limit."),
		ended: desc("ended_series",
			"Ended series of the shard on this node. The limit is ENDED_SERIES_PER_SHARD_MAX."),
	})
}

// Describe implements prometheus.Collector.
func (c *shardCollector) Describe(descs chan<- *prometheus.Desc) {
	prometheus.DescribeByCollect(c, descs)
}

// Collect implements prometheus.Collector.
func (c *shardCollector) Collect(metrics chan<- prometheus.Metric) {
	emit := func(name string, d *prometheus.Desc, v float64) {
		metrics <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, name)
	}
	emitStatus := func(name string, s outbound.ShardStatus) {
		emit(name, c.leader, boolToFloat(s.Leader))
		emit(name, c.serving, boolToFloat(s.Serving))
		emit(name, c.term, float64(s.Term))
		emit(name, c.committed, float64(s.Commit))
		emit(name, c.applied, float64(s.Applied))
	}
	for _, s := range c.shards() {
		emitStatus(s.Shard.String(), s)
		count := c.counter.CountSeries(s.Shard)
		emit(s.Shard.String(), c.series, float64(count.Stored))
		emit(s.Shard.String(), c.ended, float64(count.Ended))
	}
	if s, here := c.meta(); here {
		emitStatus(metaShard, s)
	}
}

func boolToFloat(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
