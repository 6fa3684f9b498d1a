package duck

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/sql/pgdialect"
	"github.com/raftmetrics/raftmetrics/adapters/sql/pushdown"
	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// Run writes the result of a statement to the output. Once it returns, the statement neither writes nor calls source.
// After an Internal error the database must not be used again.
func (d *Database) Run(start wire.Start, source Source) error {
	var past restarts
	for {
		switch err := d.attempt(start, source, past); {
		case errors.Is(err, errUnconfirmed):
			past.unconfirmed++
		case errors.Is(err, pgdialect.ErrInexactNames):
			past.inexactNames = true
		default:
			return err
		}
	}
}

// restarts says why the earlier attempts of a statement have ended.
type restarts struct {
	unconfirmed  int
	inexactNames bool
}

func (d *Database) attempt(start wire.Start, source Source, past restarts) error {
	r := newRun(d, start, source, past)
	d.current = r.tables
	err := r.execute()
	if err := d.reset(); err != nil {
		return fmt.Errorf("reset duckdb: %s", err.Error()) // not the statement's fault, whatever its kind
	}
	if failure := r.link.failure(); err != nil && failure != nil {
		return failure
	}
	return err
}

// run is one attempt of a statement.
type run struct {
	*execution
	text      string // the client's, without EXPLAIN
	tables    *tableSet
	binder    *binder
	fractions *fractions
	constants *pushdown.Constants
	lineage   *lineage
}

func newRun(d *Database, start wire.Start, source Source, past restarts) *run {
	e := &execution{
		db: d, start: start, zone: tree.ZoneUTC, stmt: &tree.Statement{Parser: d.trees},
		link: newLink(source, HeldBytesMax(d.options.MemoryBytesMax)), described: map[string][]column{},
	}
	e.arrays = pgdialect.NewArrays(e.stmt, start)
	tables := newTableSet(e, past.unconfirmed < searchAttemptsMax)
	r := &run{
		execution: e,
		tables:    tables,
		binder:    &binder{e, tables},
		fractions: &fractions{execution: e, tables: tables},
	}
	r.text, e.explainKeywords = cutExplain(withHugeNumbersAsDoubles(start.Text))
	if start.Dialect == statement.PostgreSQL {
		e.postgres = pgdialect.New(host{tables}, e.arrays)
		e.postgres.IgnoresCase = past.inexactNames
		e.zone, tables.instants = e.postgres.Zone(), true
	}
	if past.inexactNames {
		e.notices.warn(pgdialect.WarningInexactNames)
	}
	return r
}

// pass is a step of a statement.
type pass struct {
	applies bool
	do      func() error
}

// passes returns all steps in their order. DESIGN.md draws them, and says what each relies on.
func (r *run) passes() []pass {
	const always = true
	postgres, duckDB := r.postgres != nil, r.postgres == nil
	reads := r.start.Format != statement.Schema // otherwise the statement is only described
	explains := r.explainKeywords != ""
	return []pass{
		// Parse, check, and give the statement its meaning where that needs no types.
		{always, r.parse},
		{always, r.rejectTimescaleCalls},
		{duckDB, r.rejectCalls},
		{duckDB, r.widenBareDecimals},
		{duckDB, r.translateTildes},
		{postgres, r.postgres.Translate},
		{always, r.keepMeaning},
		{duckDB, r.stmt.Settle},
		{duckDB, r.binder.bindArrays},
		{postgres, r.postgres.JoinWitnesses},
		{postgres, r.rejectCalls},
		{postgres, r.postgres.Finish},

		// Create what it refers to.
		{always, r.setClock},
		{always, r.defineLocalTime},
		{always, r.tables.makeTables},
		{always, r.tables.definePromQL},
		{always, r.tables.replaceAggregateCalls},
		{postgres, r.tables.admitNanoseconds},
		{postgres, r.postgres.SupplyMissing},

		// Give it values, and the meaning that depends on types.
		{always, r.binder.bindParameters},
		{always, r.guardIntervals},
		{always, r.fractions.widenArguments},
		{always, r.tables.evaluateCalls},
		{always, r.fractions.widenOthers},
		{postgres, r.postgres.ApplyOverloads},
		{postgres, r.postgres.ConfirmSpellings},
		{always, r.tables.separateReferences},
		{reads, r.findConstants},
		{always, r.trace},
		{always, r.rewriteAtTimeZone},

		// Reject what would be misread. From here on its columns stay the same.
		{reads, r.checkLocalBounds},
		{reads, r.checkWindowZones},
		{reads, r.typeLiterals},
		{reads, r.fractions.rejectRoundedFractions},
		{reads, r.rejection},

		// Read as little as possible.
		{reads, r.tables.selectSamples},
		{reads, r.rewrite},
		{reads, r.tables.prepareScans},
		{reads, r.tables.startWorkers},
		{reads && !explains, r.tables.confirmSearches},

		{explains, r.tables.explain},
		{always, r.writeResult},
	}
}

func (r *run) execute() error {
	for _, p := range r.passes() {
		if !p.applies {
			continue
		}
		switch err := p.do(); {
		case err == nil:
		case r.postgres != nil && r.postgres.Respells && fault.KindOf(err) == fault.Invalid:
			return pgdialect.ErrInexactNames
		default:
			return err
		}
	}
	return nil
}

func (r *run) parse() error {
	if r.postgres != nil {
		return r.postgres.Parse(r.text)
	}
	return r.stmt.Open(r.text)
}

func (r *run) rejectCalls() error { return r.db.rejectCalls(r.stmt.Root) }

func (r *run) setClock() error { return r.db.setClock(r.stmt.SQL(), r.start.Now) }

func (r *run) findConstants() error {
	s := pushdown.Session{Statement: r.stmt, Query: r.db.query, Zone: r.zone, Instants: r.tables.instants}
	if r.postgres != nil {
		s.Macros = r.postgres.Macros
	}
	r.constants = pushdown.NewConstants(s, namesOf(slices.Concat(slices.Collect(maps.Values(r.tables.columns))...)))
	return nil
}

func (r *run) writeResult() error {
	return (&output{execution: r.execution, metrics: r.tables.columns, origins: r.lineage.result}).write()
}
