package config

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/application/health"
)

const mib = 1 << 20

var plannedMachines = []int64{512 * mib, 2 << 30, 32 << 30}

// consumers describes the budgets of a MemoryPlan, by field.
var consumers = map[string]string{
	"Memtables":     "Recent samples (`MEMTABLE_MEMORY_LIMIT`) | Has priority",
	"DuckDB":        "DuckDB for the shards (`DUCKDB_MEMORY_LIMIT`) | Has priority, drops cached blocks",
	"SeriesCache":   "Series cache of writes | Has priority",
	"Rules":         "Queries of rules (`QUERY_MEMORY_LIMIT`) | Has priority, share is reserved",
	"State":         "Reads of alert and notification state (`QUERY_MEMORY_LIMIT`) | Has priority, share is reserved",
	"AlertTexts":    "Long labels and annotations of alerts | Has priority",
	"QueryCache":    "Query cache (`QUERY_CACHE_MEMORY_LIMIT`) | Shrinks to its share",
	"Archive":       "Archive: half for scans, half for decoded rows | Drops the rows",
	"IdleSandboxes": "Idle SQL processes (`SQL_PROCESS_PER_STATEMENT`) | Ends those beyond its share",
	"Queries":       "Queries of clients (`QUERY_MEMORY_LIMIT`) | Rejects beyond its share",
	"Statements":    "SQL processes | Rejects beyond its share",
	"RequestBodies": "Request bodies | Rejects beyond its share",
	"Results":       "SQL results that clients have not read yet | Slows the statement beyond its share",
	"Dashboards":    "Dashboards that are being read or saved | Rejects beyond its share",
	"Sessions":      "Unfetched rows and prepared statements (`POSTGRES_PORT`) | Rejects beyond its share",
	"ScrapeBodies":  "Responses of targets | Rejects beyond its share",
}

// budgetsOf returns the fields of all budgets, and the memory that their shares leave.
func budgetsOf(p MemoryPlan) (names []string, budgets []Budget, rest int64) {
	rest = p.Machine - p.Headroom
	for field, value := range reflect.ValueOf(p).Fields() {
		if b, ok := reflect.TypeAssert[Budget](value); ok {
			names = append(names, field.Name)
			budgets = append(budgets, b)
			rest -= b.Share
		}
	}
	return names, budgets, rest
}

func TestMemoryPlanFitsTheMachine(t *testing.T) {
	const idleNodeBytes, indexBytesPerSeries = 48 * mib, 200
	for _, machine := range plannedMachines {
		p := Config{}.planMemory(machine)
		names, budgets, rest := budgetsOf(p)
		needed := idleNodeBytes + machine/health.SeriesBytes*indexBytesPerSeries
		if rest < needed {
			t.Errorf("%v: the shares leave %d MiB, want %d", ByteSize(machine), rest/mib, needed/mib)
		}
		lendable := p.LendingCapacity() - needed - p.Memtables.Share - p.SeriesCache.Share - p.QueryCache.Share
		for i, b := range budgets {
			if b.Share <= 0 || b.Share > b.Limit || b.Limit > lendable {
				t.Errorf("%v: %s has %+v, want 0 < share <= limit <= %d", ByteSize(machine), names[i], b, lendable)
			}
		}
		// Alert texts count with their share: at 512 MiB their released limit does not fit beside all other limits.
		priority := p.Memtables.Limit + p.DuckDB.Limit + p.SeriesCache.Limit + p.Rules.Limit + p.State.Limit +
			p.AlertTexts.Share
		if priority+needed > machine {
			t.Errorf("%v: series and consumers with priority may take %d MiB", ByteSize(machine), (priority+needed)/mib)
		}
		if heap := p.Queries.Limit + p.QueryCache.Limit + p.Memtables.Limit; heap > p.GoLimit*2/3 {
			t.Errorf("%v: Go gets %d bytes, its parts may take %d", ByteSize(machine), p.GoLimit, heap)
		}
	}
}

// TestMemoryPlanKeepsReleasedLimits guards the limits that decide whether a request is accepted.
func TestMemoryPlanKeepsReleasedLimits(t *testing.T) {
	for machine, want := range map[int64][]int64{
		256 * mib: {32, 64, 32, 32, 192, 128, 64},
		512 * mib: {64, 128, 64, 64, 192, 128, 128},
		2 << 30:   {256, 512, 256, 256, 768, 128, 128},
		32 << 30:  {4096, 4096, 512, 512, 3072, 128, 128},
	} {
		p := Config{}.planMemory(machine)
		got := []Budget{p.Memtables, p.DuckDB, p.Queries, p.Rules, p.Statements, p.RequestBodies, p.ScrapeBodies}
		for i, b := range got {
			if b.Limit != want[i]*mib {
				t.Errorf("%v: limit %d is %v, want %d MiB", ByteSize(machine), i, ByteSize(b.Limit), want[i])
			}
		}
	}
}

func TestMemoryPlanFollowsOptions(t *testing.T) {
	c, err := load(map[string]string{
		"MEMTABLE_MEMORY_LIMIT": "1MiB", "QUERY_MEMORY_LIMIT": "300MiB", "DUCKDB_MEMORY_LIMIT": "600MiB",
		"SQL_PROCESS_PER_STATEMENT": "true",
	}, nil)
	if err != nil {
		t.Fatal(err)
	}
	p := c.planMemory(1000 * mib)
	if p.Memtables.Limit != mib || p.Queries.Limit != 300*mib || p.Rules.Limit != 300*mib || p.GoLimit != 500*mib ||
		p.IdleSandboxes.Limit != 0 {
		t.Errorf("plan %+v, want the limits of the options, and half of the machine for Go", p)
	}
}

func TestMemoryPlanIsDocumented(t *testing.T) {
	path := filepath.Join("..", "..", "adapters", "system", "DESIGN.md")
	document, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	const command = "go test ./bootstrap/config -run Documented -rewrite"
	const mark = "<!-- This table is generated: `" + command + "` -->\n\n"
	before, rest, found := strings.Cut(string(document), mark)
	got, after, _ := strings.Cut(rest, "\n\n")
	switch want := memoryTable(t); {
	case !found:
		t.Errorf("%s lacks the line %q", path, mark)
	case *rewriteDocument:
		if err := os.WriteFile(path, []byte(before+mark+want+"\n\n"+after), 0o600); err != nil {
			t.Error(err)
		}
	case got != want:
		t.Errorf("%s is out of date: %s", path, command)
	}
}

func memoryTable(t *testing.T) string {
	t.Helper()
	rows := []string{"| Consumer | When memory is short |", "|---|---|"}
	names, _, _ := budgetsOf(MemoryPlan{})
	for _, name := range names {
		if consumers[name] == "" {
			t.Errorf("the budget %s has no description", name)
		}
		rows = append(rows, "| "+consumers[name]+" |")
	}
	rows = append(rows, "| Series index, series of targets, Raft log, connections | Has priority |",
		"| Program code and headroom | |", "| *Total in use at which lending stops* | |", "| *Go's soft limit* | |")
	for _, machine := range plannedMachines {
		p := Config{}.planMemory(machine)
		_, budgets, rest := budgetsOf(p)
		column := []string{fmt.Sprintf(" %v |", ByteSize(machine)), "---|"}
		for _, b := range budgets {
			column = append(column, fmt.Sprintf(" %d / %d |", b.Share/mib, b.Limit/mib))
		}
		for _, bytes := range []int64{rest, p.Headroom, p.LendingCapacity(), p.GoLimit} {
			column = append(column, fmt.Sprintf(" %d |", bytes/mib))
		}
		for i, cell := range column {
			rows[i] += cell
		}
	}
	return strings.Join(rows, "\n")
}
