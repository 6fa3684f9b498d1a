// Package promql evaluates PromQL with the engine of Prometheus over this system's samples. What Prometheus calls labels
// are tags here, and __name__ is the metric. DESIGN.md describes pushdown, streaming and the memory limit.
package promql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// StepsMax bounds the steps of a range question, as in Prometheus.
	StepsMax = 11_000
	// timeoutDefault and memoryBytesDefault stand in for Options that are not set.
	timeoutDefault, memoryBytesDefault = 30 * time.Second, 512 << 20
	// remarksMax bounds the warnings, and the infos, of a result.
	remarksMax      = 10
	lookbackDefault = 5 * time.Minute
	// subqueryStep is the resolution of subqueries without one.
	subqueryStep = time.Minute
)

// Engine evaluates questions. It is safe for concurrent use.
type Engine struct {
	queries inbound.Queries
	options Options
	engine  *promql.Engine
	parser  parser.Parser
}

// Options configure an Engine. The zero Options are the defaults.
type Options struct {
	// Parser decides which functions queries may use. Nil allows those that are stable in Prometheus.
	Parser parser.Parser
	// DisablePushdown leaves all computation to Prometheus' engine.
	DisablePushdown bool
	// Timeout bounds a query whatever its context allows.
	Timeout time.Duration
	// MemoryBytesMax is the memory for queries on this node, from which the size of a batch of samples follows.
	MemoryBytesMax int64
}

// New returns an engine that reads through questions.
func New(queries inbound.Queries, o Options) *Engine {
	if o.Parser == nil {
		o.Parser = parser.NewParser(parser.Options{})
	}
	o.Timeout, o.MemoryBytesMax = cmp.Or(o.Timeout, timeoutDefault), cmp.Or(o.MemoryBytesMax, memoryBytesDefault)
	p := boundedParser{o.Parser}
	return &Engine{queries: queries, options: o, parser: p, engine: promql.NewEngine(promql.EngineOpts{
		// The engine's own count of points backs up the estimate of cost.go.
		MaxSamples: int(max(rawdata.SamplesMax, o.MemoryBytesMax/pointBytes)),
		Timeout:    o.Timeout, EnableAtModifier: true, EnableNegativeOffset: true, Parser: p,
		NoStepSubqueryIntervalFn: func(int64) int64 { return subqueryStep.Milliseconds() },
	})}
}

// Query is what to evaluate, and when: at one time if Step is 0, else at each step from Start to End.
type Query struct {
	Text        string
	Start, End  time.Time
	Step        time.Duration
	Lookback    time.Duration // how old a value may be; 0: lookbackDefault
	Requirement consistency.Requirement
}

// Exec evaluates q. The caller must call the result's Close after reading it.
func (e *Engine) Exec(ctx context.Context, q Query) (*Result, error) {
	if q.Step > 0 && q.End.Sub(q.Start)/q.Step > StepsMax {
		return nil, fault.Newf(fault.Invalid, "too_many_steps",
			"exceeded maximum resolution of 11,000 points per timeseries. Try decreasing the query resolution (?step=XX)")
	}
	if q.Lookback == 0 {
		q.Lookback = lookbackDefault
	}
	states, err := patternStates(q.Text)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, e.options.Timeout)
	defer cancel()
	memory, release, err := e.queries.Reserve(ctx)
	if err != nil {
		return nil, err
	}
	x := execution{engine: e, query: q}
	var o outcome
	if err = memory.Take(int64(states) * stateBytes); err == nil {
		o, err = x.run(ctx, memory)
	}
	if err != nil {
		release()
		return nil, err
	}
	r := &Result{Value: o.value, SamplesRead: x.samplesRead, close: func() { o.close(); release() }}
	r.Warnings, r.Infos = o.warnings.AsStrings(q.Text, remarksMax, remarksMax)
	return r, nil
}

// Result is the value of a question. Its points are valid until Close.
type Result struct {
	Value       parser.Value
	Warnings    []string // what may make the value wrong
	Infos       []string // what may be a mistake in the question
	SamplesRead int64
	close       func()
}

// Close releases the result's memory for other queries.
func (r *Result) Close() { r.close() }

// classify returns the error of an evaluation as a fault.
func classify(err error) error {
	var known *fault.Error
	var stored promql.ErrStorage
	var timeout promql.ErrQueryTimeout
	var canceled promql.ErrQueryCanceled
	var tooMany promql.ErrTooManySamples
	switch {
	case errors.As(err, &known):
		return known
	case errors.As(err, &stored): // it does not unwrap by itself
		return fault.From(stored.Err)
	case errors.As(err, &timeout), errors.Is(err, context.DeadlineExceeded):
		return fault.Wrap(err, fault.Timeout, "query_timeout", "the query did not finish in time; select a shorter range or fewer series, or raise QUERY_TIMEOUT")
	case errors.As(err, &canceled):
		return outbound.FaultOf(fmt.Errorf("evaluate: %w", context.Canceled))
	case errors.As(err, &tooMany):
		return fault.Wrap(err, fault.Unprocessable, rawdata.ErrTooMany.Code(),
			"the query holds too many samples at once; select fewer series or a shorter range")
	}
	return fault.Wrap(err, fault.Unprocessable, "execution", err.Error())
}

// Format returns text as Prometheus writes it: over several lines unless it is very complex.
func (e *Engine) Format(text string) (string, error) {
	expression, err := e.parser.ParseExpr(text)
	if err != nil {
		return "", invalidQuery(err)
	}
	if countOperators(text) > prettyMax {
		return expression.String(), nil
	}
	return expression.Pretty(0), nil
}

// Plain returns an expression in one line, as Prometheus writes it, or as it is if it is none.
func (e *Engine) Plain(text string) string {
	expression, err := e.parser.ParseExpr(text)
	if err != nil {
		return text
	}
	return expression.String()
}

// Selector reads a selector of series, such as cpu_usage{host=~"web-.*"}.
func (e *Engine) Selector(text string) ([]*labels.Matcher, error) {
	if _, err := patternStates(text); err != nil {
		return nil, err
	}
	matchers, err := e.parser.ParseMetricSelector(text)
	if err != nil {
		return nil, fault.Wrap(err, fault.Invalid, "invalid_selector", "invalid parameter \"match[]\": "+err.Error())
	}
	return matchers, nil
}

// millis is milliseconds since 1970, as Prometheus counts time. (It has a name because go vet takes a method Seek of an
// int64 for that of io.Seeker.)
type millis = int64

const microsPerMilli = 1000

// noTime is before every sample.
const noTime = math.MinInt64
