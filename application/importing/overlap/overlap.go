// Package overlap keeps imported history from counting twice.
//
// A shard compares a sample only with its own series and millisecond. This package handles the three cases in which the
// cluster has the sample elsewhere: as a rule's result at another time, as the total of a delta series, which the
// OpenMetrics export writes, and with another spelling of its bound.
package overlap

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync/atomic"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// querySeriesMax is the number of series that one query selects.
const querySeriesMax = 500

type resolver struct {
	target   outbound.HistoryTarget
	observer outbound.HistoryObserver
	rules    ruleSchedules
	deltas   atomic.Pointer[deltaListing]
}

// New returns the OverlapResolver for one import.
func New(target outbound.HistoryTarget, observer outbound.HistoryObserver) inbound.OverlapResolver {
	return &resolver{target: target, observer: observer}
}

// Begin implements inbound.OverlapResolver.
func (r *resolver) Begin(ctx context.Context, h inbound.HistoryImport) (err error) {
	if !h.IsDryRun {
		r.rules, err = r.awaitSchedules(ctx, h.ToMillis)
	} else if _, err = r.target.Now(ctx); err == nil { // Now is not repeated, so a dry run does not wait for a server.
		r.rules, err = r.fetchSchedules(ctx)
	}
	if fault.KindOf(err) == fault.Forbidden {
		r.observer.RulesUnreadable()
	} else if err != nil {
		return fmt.Errorf("check which series rules write: %w", err)
	}
	return nil
}

// Resolve implements inbound.OverlapResolver.
func (r *resolver) Resolve(ctx context.Context, batch []merge.HistorySeries) (reply inbound.OverlapReply, _ error) {
	deltas, err := r.findDeltas(ctx, batch)
	if err != nil {
		return reply, err
	}
	rest := r.overlapsOf(batch, deltas)
	for size := querySeriesMax; len(rest) > 0; {
		chunk := rest[:min(size, len(rest))]
		stored, err := r.fetchStored(ctx, chunk)
		if err != nil {
			if len(chunk) == 1 || !mayBeTooLarge(err) {
				return reply, err
			}
			size = len(chunk) / 2
			continue
		}
		rest = rest[len(chunk):]
		for _, o := range chunk {
			reply.LeftToRules += o.resolveResults(stored)
			reply.Present += o.dropCopies(stored)
		}
	}
	return reply, nil
}

// mayBeTooLarge reports whether a query may have failed because it or its result exceeds a limit.
func mayBeTooLarge(err error) bool {
	switch fault.KindOf(err) {
	case fault.Exhausted, fault.Unavailable, fault.Timeout, fault.Forbidden:
		return false
	default:
		return true
	}
}

// overlap is where else the cluster may have the samples of a series.
type overlap struct {
	series *merge.HistorySeries
	groups []*rule.GroupStatus // that may write it
	copies []map[string]string // the labels under which PromQL may return its samples
}

func (r *resolver) overlapsOf(batch []merge.HistorySeries, deltas []string) (all []overlap) {
	for i := range batch {
		series := &batch[i]
		o := overlap{series: series, groups: r.rules.groupsOf(series.Labels)}
		if _, hasDeltas := slices.BinarySearch(deltas, series.Labels[metric.NameKey]); hasDeltas {
			o.copies = append(o.copies, series.Labels)
		}
		if series.Respelled != nil {
			o.copies = append(o.copies, series.Respelled)
		}
		if len(o.groups)+len(o.copies) > 0 {
			all = append(all, o)
		}
	}
	return all
}

// resolveResults reconciles the series with the results of rules, and returns the number of dropped samples.
func (o overlap) resolveResults(stored storedSeries) int {
	before := len(o.series.Samples)
	for _, g := range o.groups {
		results := stored.of(o.series.Labels)
		alignResults(o.series.Samples, g, results)
		dropLaterResults(o.series, g, results)
	}
	return before - len(o.series.Samples)
}

// dropCopies drops the floats that a copy of the series has with the same time and value, and returns their number.
func (o overlap) dropCopies(stored storedSeries) int {
	before := len(o.series.Samples)
	for _, labels := range o.copies {
		samples := stored.of(labels)
		o.series.Samples = slices.DeleteFunc(o.series.Samples, func(one merge.HistorySample) bool {
			other, found := samples[one.Millis]
			return found && !one.IsHistogram && !other.IsHistogram &&
				math.Float64bits(one.Value) == math.Float64bits(other.Value)
		})
	}
	return before - len(o.series.Samples)
}
