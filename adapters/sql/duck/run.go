package duck

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// Source provides the tables of a statement.
type Source interface {
	// Do returns the response to a request other than Done, which the caller owns. Calls do not overlap.
	Do(request wire.Request) (wire.Response, error)
}

// timestamps is the strftime format of times in JSON and CSV results.
const timestamps = "%Y-%m-%dT%H:%M:%S.%fZ"

// options are the COPY options for each output format.
var options = map[statement.Format]string{
	statement.JSON:    "FORMAT json, ARRAY true, TIMESTAMPFORMAT " + quoteString(timestamps),
	statement.CSV:     "FORMAT csv, HEADER true, TIMESTAMPFORMAT " + quoteString(timestamps),
	statement.Parquet: "FORMAT parquet, COMPRESSION zstd",
}

// run is the state of a statement.
type run struct {
	db        *Database
	renderer  *renderer
	constants *constants
	lineage   *lineage
	warnings  []string
	misread   string // see reject

	now            time.Time
	zone           string // of the session
	dialect        statement.Dialect
	format         statement.Format
	instants       bool // the column time is a TIMESTAMPTZ
	written        written
	sent           []statement.Parameter // by the client
	parameters     []statement.Parameter // as they were bound
	arrays         map[int]bool          // the indexes of those that stand for an element of an array
	fractions      fractions             // among them
	parameterCount int                   // before the translation, which may drop some
	session        statement.Session
	macros         map[string]bool // those of the library that exist
	metrics        string          // the result of catalogMetrics, once the library needs it

	sql       string              // that DuckDB runs
	rendered  node                // its tree, if setSQL has it and parseAgain has not taken it
	wrapper   string              // prefix of sql that restores the column names, if any
	unnamed   map[string]node     // see recordNames; by position
	described map[string][]column // the columns of valid statements, by their SQL
	positions map[string]string   // from sql after wrapper to the client's statement; nil if they are the same

	columns  map[string][]column                  // of the metrics that the statement names
	tables   map[string]*table                    // their samples, by the name of the view
	numbered []*table                             // see callFor
	standIns []*table                             // see standInFor
	calls    map[*tableFunction]map[string]*table // see recordCall
	results  map[statement.PromQL]*table
	labels   []string // the names of columns in a statement that calls promql()

	aggregates  map[string]*table // the results of aggregate(), by query string
	localStarts bool              // they have columnLocalStart

	steps []step // what the nodes computed, for EXPLAIN

	maySearch   bool // for the newest samples
	ignoresCase bool // of quoted names, although the dialect does not
	respells    bool // some references are replaced because it does not

	streams bool // the plan neither joins, groups nor sorts

	heldBytesLeft atomic.Int64
	scans         atomic.Int64 // how many have begun
	source        struct {
		sync.Mutex
		Source
		failure error // the first error of a table function, of which DuckDB keeps only the message
	}
}

// Run writes the result of a statement to the output. Once it returns, the statement neither writes nor calls source.
// After an Internal error the database must not be used again.
func (d *Database) Run(start wire.Start, source Source) error {
	var past restarts
	for {
		switch err := d.attempt(start, source, past); {
		case errors.Is(err, errUnconfirmed):
			past.unconfirmed++
		case errors.Is(err, errInexactNames):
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
	r := &run{
		db: d, renderer: &renderer{instance: d.instance, templates: d.templates},
		columns: map[string][]column{}, tables: map[string]*table{}, results: map[statement.PromQL]*table{},
		aggregates: map[string]*table{}, dialect: start.Dialect, format: start.Format, now: start.Now, zone: zoneUTC,
		maySearch: past.unconfirmed < searchAttemptsMax, ignoresCase: past.inexactNames, arrays: map[int]bool{},
		calls: map[*tableFunction]map[string]*table{}, described: map[string][]column{}, sent: start.Parameters,
	}
	if r.ignoresCase {
		r.warn(warningInexactNames)
	}
	r.source.Source = source
	r.heldBytesLeft.Store(HeldBytesMax(d.options.MemoryBytesMax))
	d.current = r
	err := r.execute(start)
	if err := d.reset(); err != nil {
		return fmt.Errorf("reset duckdb: %s", err.Error()) // not the statement's fault, whatever its kind
	}
	if failure := r.failure(); err != nil && failure != nil {
		return failure
	}
	return err
}

// parse returns the tree of a statement that calls only allowed functions, and sets r.sql.
func (r *run) parse(text string, start wire.Start) (node, error) {
	if r.dialect == statement.PostgreSQL {
		return r.parsePostgres(text, start)
	}
	parsed, err := r.db.parse(text)
	if err != nil {
		return nil, err
	}
	locate(parsed, charactersOf(text))
	r.sql = r.db.trimTerminator(text)
	if err := r.db.rejectCalls(parsed); err != nil {
		return nil, err
	}
	if parsed, err = r.keepResults(parsed, text); err != nil || len(start.Parameters) == 0 {
		return parsed, err
	}
	if count := countParameters(parsed); len(start.Parameters) > count {
		return nil, fault.Newf(
			fault.Invalid,
			CodeInvalid,
			"the parameter $%d has a value, but is not in the statement; write it without quotes, and in a shell as \\$%[1]d",
			count+1,
		)
	}
	return r.bindArrays(parsed, start)
}

// keepResults corrects what DuckDB would misread in a statement of its own dialect. It returns the tree of the
// statement to run, and sets its SQL.
func (r *run) keepResults(parsed node, text string) (node, error) {
	r.recordNames(parsed)
	if err := cmp.Or(r.widenBareDecimals(parsed, text), r.keepMeaning(parsed)); err != nil {
		return nil, err
	}
	if parsed[mustRender] == nil {
		return r.settleNames(parsed), nil
	}
	return r.replace(parsed)
}

// describe returns the columns of a statement's result, without running it.
func (r *run) describe(sql string) (columns []column, err error) {
	if r.described[sql] == nil {
		r.described[sql], err = r.db.describe(sql)
	}
	return slices.Clone(r.described[sql]), err
}

// prepare creates what a statement refers to, and binds its parameters. It returns the tree, and sets r.sql.
func (r *run) prepare(text string, start wire.Start) (node, error) {
	parsed, err := r.parse(text, start)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(r.db.setClock(r.sql, start.Now), r.defineLocalTime(parsed)); err != nil {
		return nil, err
	}
	if err := r.makeTables(parsed); err != nil {
		return nil, err
	}
	if err := r.definePromQL(parsed); err != nil {
		return nil, err
	}
	if parsed, err = r.replaceAggregateCalls(parsed); err != nil {
		return nil, err
	}
	if r.dialect == statement.PostgreSQL {
		if err := r.admitNanoseconds(parsed); err != nil {
			return nil, err
		}
		if parsed, err = r.supplyMissing(parsed); err != nil {
			return nil, err
		}
	}
	if start.Format == statement.Schema {
		return r.bindExamples(parsed, start.Parameters)
	}
	return r.bind(parsed, start.Parameters)
}

// translate returns the tree of a statement with DuckDB's meaning, and sets r.sql.
func (r *run) translate(text string, start wire.Start) (node, error) {
	parsed, err := r.prepare(text, start)
	if err != nil {
		return nil, err
	}
	if parsed, err = r.guardIntervals(parsed); err != nil {
		return nil, err
	}
	r.fractions = fractionsOf(r.parameters)
	if parsed, err = r.widenFractions(parsed, r.fractions.remoteArguments(parsed)...); err != nil {
		return nil, err
	}
	if err := r.evaluateCalls(parsed); err != nil {
		return nil, err
	}
	if parsed, err = r.widenFractions(parsed, parsed); err != nil {
		return nil, err
	}
	if r.dialect != statement.PostgreSQL {
		return parsed, nil
	}
	if parsed, err = r.applyOverloads(parsed); err == nil && r.respells {
		_, err = r.describe(r.sql)
	}
	return parsed, err
}

// evaluateCalls evaluates the calls of promql() and aggregate(), by having DuckDB bind them.
func (r *run) evaluateCalls(parsed node) error {
	if len(tableCalls(parsed, "promql")) > 0 || len(tableCalls(parsed, aggregateTable)) > 0 {
		_ = r.widenEmptyResults() // running the statement reports the error
	}
	return r.failure()
}

func (r *run) execute(start wire.Start) error {
	text, explain := cutExplain(withHugeNumbersAsDoubles(start.Text))
	parsed, err := r.translate(text, start)
	if r.respells && fault.KindOf(err) == fault.Invalid {
		return errInexactNames
	}
	if err != nil {
		return err
	}
	if parsed, err = r.separateReferences(parsed); err != nil {
		return err
	}
	r.constants = r.newConstants(parsed)
	r.trace(parsed)
	parsed = r.rewriteAtTimeZone(parsed)
	if start.Format == statement.Schema { // the remaining steps read samples, and keep the columns
		if explain != "" {
			if err := r.returnSteps(nil); err != nil {
				return err
			}
		}
		return r.writeTyped(start.Format)
	}
	r.checkWindowZones(parsed)
	if parsed, err = r.typeLiterals(parsed); err != nil {
		return err
	}
	if err := cmp.Or(r.rejectRoundedFractions(parsed), r.rejection()); err != nil {
		return err
	}
	p := &planner{run: r, ctes: map[int]row{}}
	if err := r.selectSamples(p, parsed); err != nil {
		return err
	}
	if parsed, err = r.rewrite(parsed); err != nil {
		return err
	}
	if err := r.prepareScans(parsed); err != nil {
		return err
	}
	if err := r.startWorkers(); err != nil {
		return err
	}
	if explain != "" {
		err = r.explain(explain)
	} else {
		err = p.confirmSearches()
	}
	if err != nil {
		return err
	}
	return r.writeResult(parsed, start.Format)
}

// Several threads process a statement from this size of its partials and PromQL results, or this number of samples.
const (
	parallelBytesMin = 1 << 20
	parallelRowsMin  = 1 << 18
)

// startWorkers adds threads if the statement has enough rows for them. Each has its own hash tables, and DuckDB spins
// while it waits for them, which costs more than a small statement itself.
func (r *run) startWorkers() error {
	held := HeldBytesMax(r.db.options.MemoryBytesMax) - r.heldBytesLeft.Load()
	var scanned int64
	for _, t := range r.tables {
		scanned += t.rows
	}
	if scanned < parallelRowsMin && held < parallelBytesMin {
		return nil
	}
	return r.db.change("SET threads = "+strconv.Itoa(r.db.options.Threads), "SET threads = 1")
}

// writeResult sends the warnings, and runs r.sql.
func (r *run) writeResult(parsed node, format statement.Format) (err error) {
	if format == statement.Rows {
		return r.writeTyped(format)
	}
	var selectList string
	if format == statement.JSON || format == statement.CSV { // timestamps of the other formats have no zone
		if selectList, err = r.formatColumns(format); err != nil {
			return err
		}
	}
	if err := r.sendWarnings(); err != nil {
		return err
	}
	if format == statement.Arrow {
		return r.withClientPosition(r.db.stream(r.sql, r.db.writeArrow), "")
	}
	before, after := "COPY (", "\n)"
	if parsed.top().child(keyFromTable).text(keyType) == typeShow { // COPY accepts DESCRIBE only as a subquery
		selectList = "*"
	}
	if selectList != "" {
		before += "SELECT " + selectList + " FROM ("
		after += ")"
	}
	after += " TO " + quoteString(r.db.options.Output) + " (" + r.copyOptions(format) + ")"
	return r.withClientPosition(r.db.exec(before+r.sql+after), before)
}

// copyOptions returns the options of COPY. A Parquet result of one metric names the tags whose columns are renamed, so
// that an import can restore them. Any Parquet result says whether it has local times, which an import would shift.
func (r *run) copyOptions(format statement.Format) string {
	var metadata []string
	for _, columns := range r.columns {
		for _, c := range columns {
			if len(r.columns) == 1 && c.tag != "" && c.tag != c.name {
				metadata = append(metadata, quoteString(statement.RenamedTagPrefix+c.name)+": "+quoteString(c.tag))
			}
		}
	}
	if originAt(r.lineage.result, 0).isLocal() {
		metadata = append(metadata, quoteString(statement.LocalTimesKey)+": 'true'")
	}
	if format != statement.Parquet || len(metadata) == 0 {
		return options[format]
	}
	return options[format] + ", KV_METADATA {" + strings.Join(metadata, ", ") + "}"
}

// Warnings become HTTP headers, for which proxies have small buffers.
const (
	warningsMax          = 5
	warningCharactersMax = 400
)

// warn tells the client what to know about a result that is right. A wrong one is rejected instead.
func (r *run) warn(warning string) {
	warning = fmt.Sprintf("%.*s", warningCharactersMax, warning)
	if len(r.warnings) < warningsMax && !slices.Contains(r.warnings, warning) {
		r.warnings = append(r.warnings, warning)
	}
}

func (r *run) sendWarnings() (err error) {
	if len(r.warnings) > 0 {
		_, err = r.do(wire.Request{Warnings: r.warnings})
	}
	return err
}

// withClientPosition maps the position of an error in r.sql, which was prefixed with before, to the client's statement.
func (r *run) withClientPosition(err error, before string) error {
	e := (*fault.Error)(nil)
	if !errors.As(err, &e) || PositionOf(e) <= utf8.RuneCountInString(before) {
		return err
	}
	position := strconv.Itoa(PositionOf(e) - utf8.RuneCountInString(before+r.wrapper) - 1)
	if r.positions != nil {
		position = r.positions[position]
	}
	return at(fault.New(e.Kind(), e.Code(), e.Message()), position)
}

// do sends a request to the source. It is safe for concurrent use.
func (r *run) do(request wire.Request) (wire.Response, error) {
	r.source.Lock()
	defer r.source.Unlock()
	return r.source.Do(request)
}

// fail records the error of a table function, and returns its message. It is safe for concurrent use.
func (r *run) fail(err error) string {
	r.source.Lock()
	defer r.source.Unlock()
	if r.source.failure == nil {
		r.source.failure = err
	}
	return err.Error()
}

func (r *run) failure() error {
	r.source.Lock()
	defer r.source.Unlock()
	return r.source.failure
}

// hold counts series as held until the statement ends, and reports whether they fit. It is safe for concurrent use.
func (r *run) hold(series []wire.Series) (fits bool) {
	var bytes int64
	for i := range series {
		bytes += series[i].Bytes()
	}
	if r.heldBytesLeft.Add(-bytes) < 0 {
		r.heldBytesLeft.Add(bytes)
		return false
	}
	return true
}

// makeTables creates a view for each metric that the statement names.
func (r *run) makeTables(parsed node) error {
	names, err := tableNames(parsed)
	if err != nil || len(names) == 0 {
		return err
	}
	if err := r.describeMetrics(names, parsed); err != nil {
		return err
	}
	if unknown := unknownTables(parsed, r.columns, nil); len(unknown) > 0 {
		return r.unknownTable(unknown[0])
	}
	for _, name := range names {
		if r.columns[name] == nil {
			continue
		}
		if err := r.makeTable(parsed, name, name); err != nil {
			return err
		}
	}
	return nil
}

// describeMetrics adds to r.columns those of the metrics among names, as a statement sees them.
func (r *run) describeMetrics(names []string, parsed node) error {
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return r.columns[name] != nil })
	if len(names) == 0 {
		return nil
	}
	known, err := r.requestColumns(wire.Request{Columns: names})
	if err != nil {
		return err
	}
	referenced := referencedNames(parsed)
	for n, name := range names {
		if known.Tables[n].Exists {
			r.columns[name] = withIDs(r.columnsFor(name, known.Tables[n].TagKeys, referenced), parsed)
		}
	}
	return nil
}

// uncountedRows is the assumed size of a metric. DuckDB would sort all rows of a small table for a large LIMIT.
const uncountedRows = 1 << 30

func (r *run) makeTable(parsed node, view, metric string) error {
	t := &table{
		kind:     kindSamples,
		columns:  r.columns[metric],
		rows:     uncountedRows,
		metric:   metric,
		selected: everything,
	}
	if err := r.db.createViews(parsed, view, r.standInFor(t)); err != nil {
		return err
	}
	r.tables[view] = t
	return nil
}
