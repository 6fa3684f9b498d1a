// Package promql answers questions in PromQL with the engine of Prometheus over this system's samples.
//
// An Engine evaluates a Question. The engine's selectors become one rawdata.Query (queryable.go), so that they
// are read in one round. iterator.go reads the samples, matchers.go selects series, histogram.go has the
// samples that are more than a number, cost.go and parser.go bound what a question costs. What Prometheus calls labels are tags here, and __name__ is the metric.
package promql

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/domain/consistency"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/ending"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const (
	// StepsMax bounds the steps of a range question, as in Prometheus.
	StepsMax = 11_000
	// evaluationMax bounds an evaluation whatever its context allows.
	evaluationMax = 30 * time.Second
	// remarksMax bounds the warnings, and the infos, of a result.
	remarksMax      = 10
	lookbackDefault = 5 * time.Minute
	// subqueryStep is the resolution of subqueries without one.
	subqueryStep = time.Minute
)

// Engine evaluates questions. It is safe for concurrent use.
type Engine struct {
	questions inbound.Questions
	sweeps    bool
	engine    *promql.Engine
	parser    parser.Parser
}

// Options configure an Engine. The zero Options are the defaults.
type Options struct {
	// Parser decides which functions queries may use. Nil allows those that are stable in Prometheus.
	Parser parser.Parser
	// DisablePushdown keeps the nodes from computing aggregations of their own samples.
	DisablePushdown bool
}

// New returns an engine that reads through questions.
func New(questions inbound.Questions, o Options) *Engine {
	if o.Parser == nil {
		o.Parser = parser.NewParser(parser.Options{})
	}
	p := boundedParser{o.Parser}
	return &Engine{questions: questions, sweeps: !o.DisablePushdown, parser: p, engine: promql.NewEngine(promql.EngineOpts{
		MaxSamples: rawdata.SamplesMax, Timeout: evaluationMax, EnableAtModifier: true, EnableNegativeOffset: true, Parser: p,
		NoStepSubqueryIntervalFn: func(int64) int64 { return subqueryStep.Milliseconds() },
	})}
}

// Question is what to evaluate, and when: at one time if Step is 0, else at each step from Start to End.
type Question struct {
	Text        string
	Start, End  time.Time
	Step        time.Duration
	Lookback    time.Duration // how old a value may be; 0: lookbackDefault
	Requirement consistency.Requirement
}

// Ask evaluates q. The caller must call the result's Close after reading it.
func (e *Engine) Ask(ctx context.Context, q Question) (*Result, error) {
	if q.Step > 0 && q.End.Sub(q.Start)/q.Step > StepsMax {
		return nil, fault.Newf(fault.Invalid, "too_many_steps",
			"exceeded maximum resolution of 11,000 points per timeseries. Try decreasing the query resolution (?step=XX)")
	}
	if q.Lookback == 0 {
		q.Lookback = lookbackDefault
	}
	from := &queryable{questions: e.questions, sweeps: e.sweeps, need: q.Requirement, lookback: q.Lookback.Milliseconds(), held: &held{}}
	query, err := e.prepare(ctx, q, from)
	if err != nil {
		from.held.release()
		return nil, err
	}
	result, computed := from.computed(query)
	if !computed {
		result = query.Exec(ctx)
	}
	r := &Result{Value: result.Value, SamplesRead: from.samplesRead.Load(), query: query, held: from.held}
	if result.Err != nil {
		r.Close()
		return nil, classify(result.Err)
	}
	r.Warnings, r.Infos = result.Warnings.AsStrings(q.Text, remarksMax, remarksMax)
	return r, nil
}

// prepare reads a question's text, and takes the memory that it says the evaluation needs.
func (e *Engine) prepare(ctx context.Context, q Question, from *queryable) (query promql.Query, err error) {
	states, err := patternStates(q.Text)
	if err == nil {
		err = from.held.take(ctx, e.questions, float64(states)*stateBytes)
	}
	if err != nil {
		return nil, err
	}
	options := promql.NewPrometheusQueryOpts(false, q.Lookback, nil)
	if q.Step == 0 {
		query, err = e.engine.NewInstantQuery(ctx, from, options, q.Text, q.Start)
	} else {
		query, err = e.engine.NewRangeQuery(ctx, from, options, q.Text, q.Start, q.End, q.Step)
	}
	if err != nil {
		return nil, invalidQuery(err)
	}
	if statement, ok := query.Statement().(*parser.EvalStmt); ok {
		if from.cost, err = costOf(statement); err == nil {
			err = from.held.take(ctx, e.questions, from.cost.fixed)
		}
		if err == nil {
			err = Sweep(ctx, from, statement)
		}
	}
	if err != nil {
		query.Close()
		return nil, err
	}
	return query, nil
}

// Result is the value of a question. Its points are valid until Close.
type Result struct {
	Value       parser.Value
	Warnings    []string // what may make the value wrong
	Infos       []string // what may be a mistake in the question
	SamplesRead int64
	query       promql.Query
	held        *held
}

// Close releases the result's memory for other questions.
func (r *Result) Close() {
	r.query.Close()
	r.held.release()
}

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
	case errors.As(err, &timeout):
		return fault.Wrap(err, fault.Timeout, "query_timeout", "the query did not finish in time; ask for a shorter range or fewer series")
	case errors.As(err, &canceled):
		return ending.Fault(fmt.Errorf("evaluate: %w", context.Canceled))
	case errors.As(err, &tooMany):
		return rawdata.ErrTooMany.WithCause(err)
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
