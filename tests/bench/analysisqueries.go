package main

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/bench/analysis"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// afterAggregation replaces afterResponse except for SQL, since some queries cost little more than idling that long.
const afterAggregation = 10 * time.Millisecond

// earlyTurns is the number of turns before a query counts as a later one.
const earlyTurns = 2

// runner runs queries on one system.
type runner struct {
	name   string
	isPeer bool
	cpu    func() time.Duration
	run    func(context.Context, analysis.Request) (analysis.Result, error)
}

// turnRow is the row for one turn of a query, and the interface of the nodes.
type turnRow struct {
	name  string // empty: the turn only warms up
	isSQL bool
}

// measureQueries runs each query in turns, each with other parameters. The second turn has a row of its own, because
// a node may build an index for it.
func (t *analysisTrial) measureQueries(ctx context.Context, prefix string) error {
	for i, q := range t.data.Queries {
		progress("%s: %s%s", t.data.Name, prefix, q.Name)
		starts := 0
		if t.hasPart(partFirst) {
			starts = t.loads
		} else if i == 0 {
			starts = 1
		}
		for range starts {
			if err := t.restartAll(ctx, prefix); err != nil {
				return err
			}
			first := []turnRow{{name: ", first after a start"}, {name: ", second"}}
			if err := t.runTurns(ctx, prefix, q, 0, first); err != nil {
				return err
			}
		}
		if starts == 0 {
			if err := t.runTurns(ctx, prefix, q, 0, make([]turnRow, earlyTurns)); err != nil {
				return err
			}
		}
		if err := t.runTurns(ctx, prefix, q, earlyTurns, t.laterRows()); err != nil {
			return err
		}
		for _, s := range t.systems {
			if err := t.noteMemory("with queries", s); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t *analysisTrial) laterRows() []turnRow {
	rows := slices.Repeat([]turnRow{{name: ", later"}}, t.rounds)
	if t.hasPart(partSQL) {
		rows = append(rows, turnRow{isSQL: true})
		rows = append(rows, slices.Repeat([]turnRow{{name: ", later by SQL", isSQL: true}}, t.rounds)...)
	}
	return rows
}

// runTurns runs one turn for each row.
func (t *analysisTrial) runTurns(
	ctx context.Context, prefix string, q analysis.Query, firstTurn int, rows []turnRow,
) error {
	return t.profiled(ctx, fmt.Sprint(t.data.Samples, "-", q.Name, "-from-turn-", firstTurn), t.systems, func() error {
		for i, row := range rows {
			t.runTurn(ctx, prefix, q, firstTurn+i, row)
		}
		return context.Cause(ctx)
	})
}

// measureBesideWrites runs the queries in rotation, and writes to all servers before each. The writes are not measured.
func (t *analysisTrial) measureBesideWrites(ctx context.Context) error {
	if !t.hasPart(partArriving) {
		return nil
	}
	progress("%s: beside arriving orders", t.data.Name)
	for turn := range earlyTurns + t.rounds {
		var row turnRow
		if turn >= earlyTurns {
			row.name = ", later beside arriving orders"
		}
		for _, q := range t.data.Queries {
			if q.IsPage {
				continue // The newest sample would differ.
			}
			lines := t.data.Arriving(time.Now())
			if err := onAll(t.systems, func(_ int, s *system) error {
				client := node.NewClient(s.urls[0], 1)
				defer client.Close()
				return writeLines(ctx, client, lines)
			}); err != nil {
				return err
			}
			t.runTurn(ctx, "", q, turn, row)
		}
	}
	var err error
	for _, s := range t.systems {
		err = errors.Join(err, t.noteMemory("beside arriving orders", s))
	}
	return err
}

// restartAll notes what each start takes, including the work that follows it.
func (t *analysisTrial) restartAll(ctx context.Context, prefix string) error {
	if err := t.restartWithoutCaches(ctx); err != nil {
		return err
	}
	for _, s := range t.systems {
		t.report.note(prefix+rowStartCPU, s.name, s.cpu().Seconds())
		t.report.note(prefix+rowStartMemory, s.name, float64(s.anonymous())/float64(mebi))
	}
	if t.plain == nil {
		return nil
	}
	return t.plain.reopen()
}

// runTurn runs one request on all systems, which take turns at being the first. It checks each result.
func (t *analysisTrial) runTurn(ctx context.Context, prefix string, q analysis.Query, turn int, row turnRow) {
	request := q.Turn(turn)
	runners, pause := t.runners(request, row.isSQL), afterAggregation
	if row.isSQL {
		pause = afterResponse
	}
	for i := range runners {
		r := runners[(i+turn)%len(runners)]
		runtime.GC() // or it would count for plain DuckDB, which runs in this process
		before := r.cpu()
		got, err := r.run(ctx, request)
		if fleet.Pause(ctx, pause) != nil {
			return
		}
		used := r.cpu() - before
		_, isRejected := errors.AsType[*node.StatusError](err)
		if err == nil {
			err = request.Check(got)
		}
		switch {
		case isRejected && r.isPeer:
			progress("%s rejects %s: %.300s", r.name, q.Name, err)
		case err != nil:
			err = fmt.Errorf("%s, turn %d of %s%s, by SQL: %t: %w", r.name, turn, prefix, q.Name, row.isSQL, err)
			t.failures = errors.Join(t.failures, err)
		case row.name != "":
			t.report.note(prefix+q.Name+row.name+", CPU ms", r.name, float64(used)/milliseconds)
		}
	}
}

// runners returns the systems that can run a request.
func (t *analysisTrial) runners(request analysis.Request, isSQL bool) (all []runner) {
	if isSQL && !request.HasSQL() {
		return nil
	}
	for _, s := range t.systems {
		run := analysis.Request.OnNode
		switch {
		case s.peer && (isSQL || !request.HasPromQL()):
			continue
		case s.peer:
			run = analysis.Request.ByPromQL
		case isSQL:
			run = analysis.Request.BySQL
		}
		all = append(all, runner{
			name: s.name, isPeer: s.peer, cpu: s.cpuWithChildren,
			run: func(ctx context.Context, r analysis.Request) (analysis.Result, error) {
				client := node.NewClient(s.urls[0], 1).WithTimeout(settleDurationMax)
				defer client.Close()
				return run(r, ctx, client)
			},
		})
	}
	if t.plain != nil && request.HasSQL() {
		all = append(all, runner{name: plainName, cpu: t.plain.cpu, run: t.plain.run})
	}
	return all
}
