package overlap_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/importing/overlap"
	"github.com/raftmetrics/raftmetrics/domain/alerting/hold"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
)

const minute = 60_000

type (
	sample = merge.HistorySample
	series = merge.HistorySeries
)

var (
	everyMinute = rule.Group{File: "f", Name: "g", Interval: time.Minute}
	// slot is the timestamp of one of that group's results.
	slot = everyMinute.Next(time.Unix(1_800_001_800, 0)).UnixMilli()

	errBusy      = fault.New(fault.Unavailable, "no_leader", "no leader")
	errForbidden = fault.New(fault.Forbidden, "forbidden", "the token may only write")
)

func named(name string, samples ...sample) series {
	return series{Labels: map[string]string{metric.NameKey: name}, Samples: samples}
}

func at(millis ...int64) (samples []sample) {
	for _, one := range millis {
		samples = append(samples, sample{Millis: one, Value: 1})
	}
	return samples
}

func timesOf(s series) (millis []int64) {
	for _, one := range s.Samples {
		millis = append(millis, one.Millis)
	}
	return millis
}

// evaluatedUntil returns a group that records total, and has the alert Down.
func evaluatedUntil(millis int64) []rule.GroupStatus {
	return []rule.GroupStatus{{
		Group: everyMinute, LastEvaluation: time.UnixMilli(millis),
		Rules: []rule.Status{{Rule: rule.Rule{Record: "total"}}, {Rule: rule.Rule{Alert: "Down"}}},
	}}
}

type rig struct {
	inbound.OverlapResolver

	target   *outboundmock.MockHistoryTargetMockRecorder
	observer *outboundmock.MockHistoryObserverMockRecorder
}

func newRig(t *testing.T) rig {
	t.Helper()
	ctrl := gomock.NewController(t)
	target, observer := outboundmock.NewMockHistoryTarget(ctrl), outboundmock.NewMockHistoryObserver(ctrl)
	return rig{OverlapResolver: overlap.New(target, observer), target: target.EXPECT(), observer: observer.EXPECT()}
}

// stores has the server return its samples of a query's time range.
func (r rig) stores(stored ...series) {
	r.target.Samples(gomock.Any(), gomock.Any(), gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(_ context.Context, _ []map[string]string, from, to int64) (found []series, _ error) {
			for _, s := range stored {
				s.Samples = slices.DeleteFunc(slices.Clone(s.Samples), func(one sample) bool {
					return one.Millis < from || one.Millis > to
				})
				found = append(found, s)
			}
			return found, nil
		})
}

func (r rig) hasDeltas(names ...string) {
	r.target.DeltaMetrics(gomock.Any(), gomock.Any(), gomock.Any()).AnyTimes().Return(names, nil)
}

func (r rig) hasTime(millis int64) { r.target.Now(gomock.Any()).Return(time.UnixMilli(millis), nil) }

func (r rig) begin(t *testing.T, h inbound.HistoryImport) {
	t.Helper()
	if err := r.Begin(t.Context(), h); err != nil {
		t.Fatal(err)
	}
}

func (r rig) wantResolved(t *testing.T, imported series, want inbound.OverlapReply, wantTimes ...int64) {
	t.Helper()
	batch := []series{imported}
	got, err := r.Resolve(t.Context(), batch)
	if err != nil || got != want || !slices.Equal(timesOf(batch[0]), wantTimes) {
		t.Errorf("Resolve=%+v, %v, with samples at %v, want %+v and %v", got, err, timesOf(batch[0]), want, wantTimes)
	}
}

func TestImportedResultsReplaceTheResultsOfRules(t *testing.T) {
	f := func(imported series, stored []sample, leftToRules int, want ...int64) {
		t.Helper()
		r := newRig(t)
		r.target.RuleGroups(gomock.Any()).Return(evaluatedUntil(slot), nil)
		r.hasTime(slot + 5000)
		r.hasDeltas()
		r.stores(series{Labels: imported.Labels, Samples: stored})
		r.begin(t, inbound.HistoryImport{ToMillis: slot + minute})
		r.wantResolved(t, imported, inbound.OverlapReply{LeftToRules: leftToRules}, want...)
	}
	early := slot - 20_000
	f(named("total", at(early)...), at(slot), 0, slot)
	f(named("total", at(early)...), nil, 0, early)
	f(named("total", at(early)...), at(slot+1), 0, early)                // not a result of the group
	f(named("total", at(early)...), at(early, slot), 0, early)           // imported before
	f(named("total", at(early)...), at(slot-minute), 0, slot)            // replaces the hidden stale marker
	f(named("total", at(early, early+1)...), at(slot), 0, slot, early+1) // only one result can replace it
	f(named("total", at(early, slot)...), at(slot), 0, early, slot)
	f(named("total", sample{Millis: early, IsHistogram: true}), at(slot), 0, slot)
	f(named("total", sample{Millis: early, Value: metric.StaleMarker}), at(slot), 0, early)
	f(named("other", at(early)...), at(slot), 0, early)
	f(named("Down", at(early)...), at(slot), 0, early)

	f(named("total", at(early, slot+40_000)...), at(slot), 1, slot) // The group is about to write that interval.
	f(named("total", at(slot+40_000)...), nil, 0, slot+40_000)      // It does not write this series.

	alert := func(name, alertName string) series {
		return series{Labels: map[string]string{metric.NameKey: name, "alertname": alertName}, Samples: at(early)}
	}
	f(alert("ALERTS", "Down"), at(slot), 0, slot)
	f(alert("ALERTS_FOR_STATE", "Down"), at(slot), 0, slot)
	f(alert("ALERTS", "total"), at(slot), 0, early)
}

func TestStoredCopiesAreDropped(t *testing.T) {
	f := func(imported, stored series, present int, want ...int64) {
		t.Helper()
		r := newRig(t)
		r.hasDeltas("delta")
		r.stores(stored)
		r.wantResolved(t, imported, inbound.OverlapReply{Present: present}, want...)
	}
	f(named("delta", at(1, 2, 3)...), named("delta", sample{Millis: 1, Value: 1}, sample{Millis: 3, Value: 5}), 1, 2, 3)
	f(named("delta", sample{Millis: 1}), named("delta", sample{Millis: 1, IsHistogram: true}), 0, 1)
	f(named("delta", sample{Millis: 1}, sample{Millis: 1, IsHistogram: true}), named("delta", sample{Millis: 1}), 1, 1)
	f(named("gauge", at(1)...), named("gauge", at(1)...), 0, 1) // Its shard finds that copy.

	bucket := named("bucket", at(1, 2)...)
	bucket.Respelled = maps.Clone(bucket.Labels)
	bucket.Labels["le"] = "1"
	bucket.Respelled["le"] = "1.0"
	f(bucket, series{Labels: bucket.Respelled, Samples: at(2)}, 1, 1)
}

func TestDeltasAreListedOnceForTheHoursOfABatch(t *testing.T) {
	r := newRig(t)
	hour := func(n int64) time.Time { return time.UnixMilli(n * 60 * minute) }
	r.target.DeltaMetrics(gomock.Any(), hour(1), hour(3))
	r.target.DeltaMetrics(gomock.Any(), hour(2), hour(3))
	for _, times := range [][]int64{{70 * minute, 130 * minute}, {60 * minute, 179 * minute}, {130 * minute}, nil} {
		r.wantResolved(t, named("gauge", at(times...)...), inbound.OverlapReply{}, times...)
	}
	r.target.DeltaMetrics(gomock.Any(), hour(0), hour(1)).Return(nil, errBusy)
	if _, err := r.Resolve(t.Context(), []series{named("gauge", at(1)...)}); !errors.Is(err, errBusy) {
		t.Errorf("Resolve: %v, want %v", err, errBusy)
	}
}

func TestOnlyQueriesThatMayBeTooLargeAreSplit(t *testing.T) {
	errTooLarge := fault.New(fault.Unprocessable, "question_too_large", "too large")
	f := func(failure error, seriesMax int, wantErr error, wantPresent int, wantSizes ...int) {
		t.Helper()
		r := newRig(t)
		r.hasDeltas("delta")
		var sizes []int
		r.target.Samples(gomock.Any(), gomock.Any(), gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
			func(_ context.Context, selected []map[string]string, _, _ int64) (found []series, _ error) {
				sizes = append(sizes, len(selected))
				if len(selected) > seriesMax {
					return nil, failure
				}
				for _, labels := range selected {
					found = append(found, series{Labels: labels, Samples: at(1)})
				}
				return found, nil
			})
		batch := make([]series, 600)
		for i := range batch {
			batch[i] = named("delta", at(1)...)
			batch[i].Labels["pod"] = fmt.Sprint("pod-", i)
		}
		got, err := r.Resolve(t.Context(), batch)
		if !errors.Is(err, wantErr) || got.Present != wantPresent || !slices.Equal(sizes, wantSizes) {
			t.Errorf("Resolve=%+v, %v by queries of %v series, want %d present, %v and %v",
				got, err, sizes, wantPresent, wantErr, wantSizes)
		}
	}
	f(nil, 600, nil, 600, 500, 100)
	f(errTooLarge, 300, nil, 600, 500, 250, 250, 100)
	f(errTooLarge, 0, errTooLarge, 0, 500, 250, 125, 62, 31, 15, 7, 3, 1)
	f(errBusy, 300, errBusy, 0, 500)
	f(errForbidden, 300, errForbidden, 0, 500)
}

func TestImportWaitsWhileRulesCatchUpOnItsTime(t *testing.T) {
	f := func(toMillis int64, wantWait time.Duration) {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			began := time.Now()
			r.hasTime(slot + 5000)
			r.target.After(gomock.Any()).AnyTimes().DoAndReturn(time.After)
			// The group is five evaluations behind, and each takes a minute.
			r.target.RuleGroups(gomock.Any()).AnyTimes().DoAndReturn(func(context.Context) ([]rule.GroupStatus, error) {
				return evaluatedUntil(slot + (int64(time.Since(began)/time.Minute)-5)*minute), nil
			})
			if wantWait > 0 {
				r.observer.AwaitingRules([]string{"g in f"})
			}
			r.begin(t, inbound.HistoryImport{ToMillis: toMillis})
			if waited := time.Since(began); waited != wantWait {
				t.Errorf("waited %v, want %v", waited, wantWait)
			}
		})
	}
	f(slot+60*minute, 5*time.Minute)
	f(slot-3*minute, 2*time.Minute)
	f(slot-5*minute, 0)
}

func TestStalledGroupIsLeftNoResults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.hasTime(slot + 10*minute)
		r.target.After(gomock.Any()).AnyTimes().DoAndReturn(time.After)
		r.target.RuleGroups(gomock.Any()).AnyTimes().Return(evaluatedUntil(slot), nil)
		r.observer.AwaitingRules([]string{"g in f"})
		r.observer.RulesStalled([]string{"g in f"})
		began := time.Now()
		r.begin(t, inbound.HistoryImport{ToMillis: slot + 10*minute})
		if waited := time.Since(began); waited <= hold.RecoveryMax || waited > 2*hold.RecoveryMax {
			t.Errorf("waited %v, want somewhat longer than a group waits for clients", waited)
		}
		r.hasDeltas()
		r.stores(named("total", at(slot)...))
		r.wantResolved(t, named("total", at(slot+40_000)...), inbound.OverlapReply{}, slot+40_000)
	})
}

func TestCancellationEndsTheWaitForRules(t *testing.T) {
	r := newRig(t)
	r.hasTime(slot + 10*minute)
	r.target.RuleGroups(gomock.Any()).Return(evaluatedUntil(slot), nil)
	r.target.After(gomock.Any()) // never fires
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := r.Begin(ctx, inbound.HistoryImport{ToMillis: slot + minute}); !errors.Is(err, context.Canceled) {
		t.Errorf("Begin: %v, want %v", err, context.Canceled)
	}
}

func TestDryRunWaitsForNothing(t *testing.T) {
	dryRun := inbound.HistoryImport{ToMillis: slot + 10*minute, IsDryRun: true}
	r := newRig(t)
	r.hasTime(slot + 10*minute)
	r.target.RuleGroups(gomock.Any()).Return(evaluatedUntil(slot), nil)
	r.begin(t, dryRun)
	r.hasDeltas()
	r.stores(named("total", at(slot)...))
	r.wantResolved(t, named("total", at(slot+40_000)...), inbound.OverlapReply{LeftToRules: 1})

	r = newRig(t)
	r.target.Now(gomock.Any()).Return(time.Time{}, errBusy)
	if err := r.Begin(t.Context(), dryRun); !errors.Is(err, errBusy) {
		t.Errorf("Begin without a server: %v, want %v", err, errBusy)
	}
}

func TestUnreadableRulesAreReported(t *testing.T) {
	r := newRig(t)
	r.target.RuleGroups(gomock.Any()).Return(nil, errForbidden)
	r.observer.RulesUnreadable()
	r.begin(t, inbound.HistoryImport{ToMillis: slot})
	r.hasDeltas()
	r.wantResolved(t, named("total", at(slot-1)...), inbound.OverlapReply{}, slot-1)
}
