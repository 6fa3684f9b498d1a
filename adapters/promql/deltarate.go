package promql

import (
	"cmp"
	"slices"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/util/annotations"
)

// The engine's only extension point for functions is this global table.
func init() {
	for _, name := range []string{"rate", "increase", "irate"} {
		promql.FunctionCalls[name] = withDeltas(name, promql.FunctionCalls[name])
	}
}

// withDeltas extends a function for counters to the windows that have deltas. All others go to builtin unchanged.
func withDeltas(name string, builtin promql.FunctionCall) promql.FunctionCall {
	return func(
		scalars []promql.Vector, in promql.Matrix, args parser.Expressions, enh *promql.EvalNodeHelper,
	) (promql.Vector, annotations.Annotations) {
		w, ok := deltaWindowOf(in, args, enh)
		if !ok {
			return builtin(scalars, in, args, enh)
		}
		if name == "irate" || w.extended || slices.Contains(w.starts, 0) {
			starts := w.asResets()
			own := *enh
			own.StartTimestamps = &promql.StartTimestamps{Floats: starts, Histograms: starts}
			return builtin(scalars, in, args, &own)
		}
		divisor := 1.0
		switch {
		case name == "increase":
		case w.isCovered():
			divisor = seconds(w.at(len(w.starts)-1) - w.starts[0])
		default:
			w.prorateFirst()
			divisor = seconds(w.to - w.from)
		}
		out, warnings := promql.FunctionCalls["sum_over_time"](scalars, promql.Matrix{w.Series}, args, enh)
		for i := range out {
			out[i].F /= divisor
			if h := out[i].H; h != nil {
				h.Div(divisor).Compact(0).CounterResetHint = histogram.GaugeType
			}
		}
		return out, warnings
	}
}

// intervals is the iterator of viewIntervals.
type intervals struct{ *iterator }

// AtST implements chunkenc.Iterator. A delta without an interval happened at an instant.
func (it intervals) AtST() millis { return min(cmp.Or(it.start, it.at), it.at) }

// deltaWindow holds the samples of a series in the range (from, to], which are all floats or all histograms.
type deltaWindow struct {
	promql.Series
	starts   []millis // see intervals.AtST; 0 for a sample of the cumulative twin
	from, to millis
	extended bool // anchored or smoothed
}

// deltaWindowOf returns the argument of a call, or false if it has no deltas.
func deltaWindowOf(in promql.Matrix, args parser.Expressions, enh *promql.EvalNodeHelper) (w deltaWindow, ok bool) {
	if enh.StartTimestamps == nil || len(in) == 0 || (len(in[0].Floats) > 0 && len(in[0].Histograms) > 0) {
		return w, false
	}
	matrix, _ := args[0].(*parser.MatrixSelector)
	selector, _ := matrix.VectorSelector.(*parser.VectorSelector)
	if set, ours := selector.UnexpandedSeriesSet.(*seriesSet); !ours || set.view != viewIntervals {
		return w, false
	}
	w = deltaWindow{
		Series: in[0], starts: enh.StartTimestamps.Floats, extended: selector.Anchored || selector.Smoothed,
		from: enh.Ts - (selector.Offset + matrix.Range).Milliseconds(), to: enh.Ts - selector.Offset.Milliseconds(),
	}
	if len(w.Histograms) > 0 {
		w.starts = enh.StartTimestamps.Histograms
	}
	return w, slices.ContainsFunc(w.starts, func(start millis) bool { return start != 0 })
}

func (w *deltaWindow) at(i int) millis {
	if len(w.Floats) > 0 {
		return w.Floats[i].T
	}
	return w.Histograms[i].T
}

func seconds(length millis) float64 { return float64(length) / 1000 }

// prorateFirst scales a delta that is longer than the window, so that its rate is that of its own interval. It does not
// modify the engine's points.
func (w *deltaWindow) prorateFirst() {
	length := w.at(0) - w.starts[0]
	if length <= w.to-w.from {
		return
	}
	share := float64(w.to-w.from) / float64(length)
	w.Floats = slices.Clone(w.Floats)
	w.Histograms = slices.Clone(w.Histograms)
	if len(w.Floats) > 0 {
		w.Floats[0].F *= share
	} else {
		w.Histograms[0].H = w.Histograms[0].H.Copy().Mul(share)
	}
}

// isCovered reports whether consecutive intervals fill the window, up to the next delta that is due.
func (w *deltaWindow) isCovered() bool {
	const (
		overdue       = 1.1 // times the average interval, as in the engine
		jitterDivisor = 100 // intervals may miss each other by 1% of their length
	)
	end := min(w.from, w.starts[0])
	for i, start := range w.starts {
		if max(start-end, end-start) > (w.at(i)-start)/jitterDivisor {
			return false
		}
		end = w.at(i)
	}
	steps := len(w.starts) - 1
	return steps > 0 && float64(max(w.at(0)-w.from, w.to-end)) < overdue*float64(end-w.at(0))/float64(steps)
}

// asResets returns start timestamps by which the engine takes each delta for a counter that has just been reset.
func (w *deltaWindow) asResets() []millis {
	starts := make([]millis, len(w.starts))
	for i, start := range w.starts {
		switch {
		case i == 0:
		case w.starts[i-1] != 0:
			start = max(start, w.at(i-1))
		case start != 0: // after a sample without a start, only a later one means a reset
			start = max(start, w.at(i-1)+1)
		}
		starts[i] = min(start, w.at(i)-1)
	}
	return starts
}
