package model

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const (
	theDestination = "destination"
	sentFact       = `{__name__="scraped"} 1`
)

// isSending reports whether the nodes have a destination.
func (w *world) isSending() bool { return w.has("sending") && w.has("scrape") }

// remoteWrite returns that section of prometheus.yml. It would let the samples of clients pass.
func (w *world) remoteWrite() string {
	if !w.isSending() {
		return ""
	}
	return fmt.Sprintf(`remote_write:
- url: %s
  queue_config: {batch_send_deadline: 2s, max_samples_per_send: %d}
  metadata_config: {send: false}
  write_relabel_configs:
  - {source_labels: [__name__], regex: 'up|scrape_.*|file:.*|ALERTS.*', action: drop}
  - {regex: __name__, action: labelkeep}
`, w.sink.URL, 100+w.config)
}

func (w *world) failDestination() error {
	if !w.isSending() || w.isFaulty(theDestination) {
		return errSkip
	}
	w.sink.Status.Store(pick[int32](w, http.StatusServiceUnavailable, http.StatusTooManyRequests,
		http.StatusUnauthorized, http.StatusNotFound))
	w.record(fault{part: theDestination, end: func() { w.sink.Status.Store(0) }})
	return nil
}

// checkSent expects at the destination each scraped sample since the first one of this cluster, and nothing else.
func (w *world) checkSent() error {
	if !w.isSending() {
		return errSkip
	}
	end := w.now()
	return w.await(time.Minute, func(ctx context.Context, c *node.Client) error {
		for _, fact := range w.sink.Facts() {
			if !strings.HasPrefix(fact, `{__name__="scraped"}`) {
				return fmt.Errorf("the destination has got %s", fact)
			}
		}
		sent := slices.DeleteFunc(w.sink.Times(sentFact), func(at int64) bool { return at < w.restored.UnixMilli() })
		if len(sent) == 0 {
			return fmt.Errorf("%w nothing at the destination", errNotYet)
		}
		slices.Sort(sent)
		stored, err := c.PromQL(ctx, "scraped[6h]", end)
		for _, series := range stored {
			for _, pair := range series.Values {
				seconds, _ := pair[0].(float64)
				at := int64(math.Round(seconds * 1000))
				if _, found := slices.BinarySearch(sent, at); !found && at > sent[0] {
					return fmt.Errorf("the destination has %w no sample of %v at %d", errNotYet, series.Metric, at)
				}
			}
		}
		return err
	})
}
