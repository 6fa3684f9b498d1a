package model

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
)

var someEnded = regexp.MustCompile(`raftmetrics_shard_ended_series\{[^}]*\} [1-9]`)

// endSeries has the shards end their idle series, as they do before they reject a write at a series limit. That changes
// no result.
func (w *world) endSeries() error {
	if len(w.soundNodes()) < len(w.Nodes) {
		return errSkip
	}
	now := w.now().Truncate(time.Second) // Series are idle as of the samples of that write.
	s := &stage{w: w, all: oracle.Query{Kind: crowd, From: now, Until: now.Add(time.Second)}}
	for _, host := range crowdHosts() {
		s.pool = append(s.pool, oracle.Sample{Host: host, At: now, Value: w.value()})
	}
	writer := client{edits: []*edit{w.batch(crowd, appending, s.pool)}}
	if err := w.overlap([]*stage{s}, writer); err != nil {
		return err
	}
	if err := w.perform(local, rangeDeletion(s.all)); err != nil {
		return err
	}
	if !w.hasIdleGauge() {
		return nil
	}
	return w.await(0, func(ctx context.Context, _ *node.Client) error {
		for _, n := range w.Nodes {
			own, err := send(ctx, n.Client, http.MethodGet, "/metrics", "")
			if err != nil || someEnded.MatchString(own) {
				return err
			}
		}
		return fmt.Errorf("%w no series has ended", errNotYet)
	})
}

// hasIdleGauge reports whether a series of the gauge is sure to end: it is idle, and neither expires nor is archived.
func (w *world) hasIdleGauge() bool {
	newest := map[string]time.Time{}
	for _, s := range w.samples[oracle.Gauge] {
		if s.At.After(newest[s.Host]) {
			newest[s.Host] = s.At
		}
	}
	for _, at := range newest {
		if w.isOpen(oracle.Gauge, at) && w.now().Sub(at) > 2*time.Hour {
			return true
		}
	}
	return false
}
