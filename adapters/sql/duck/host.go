package duck

import (
	"github.com/raftmetrics/raftmetrics/adapters/sql/pgdialect"
	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
)

// host is what PostgreSQL's dialect may use of a statement's run.
type host struct{ tables *tableSet }

var _ pgdialect.Host = host{}

func (h host) Exec(sql string) error { return h.tables.db.exec(sql) }

func (h host) Create(sql string) error { return h.tables.db.create(sql) }

func (h host) Change(sql, undo string) error { return h.tables.db.change(sql, undo) }

func (h host) Query(sql string) (text string, some bool, err error) { return h.tables.db.query(sql) }

func (h host) Check(sql string) error {
	_, err := h.tables.describe(sql)
	return err
}

func (h host) Plan(matters func(*tree.Node) bool) (*tree.Plan, error) {
	return h.tables.plan(h.tables.stmt.SQL(), h.tables.stmt.Root, matters)
}

func (h host) PlanChanged(change func(*tree.Node), matters func(*tree.Node) bool) (*tree.Plan, error) {
	return h.tables.planner().Changed(h.tables.stmt, h.tables.stmt.Root, func(probe *tree.Node) []*tree.Node {
		change(probe)
		return append(foldedLeaves(probe, matters), windowLeaves(probe)...)
	})
}

func (h host) HasMetric(name string) (bool, error) {
	known, err := h.tables.link.do(wire.Request{Columns: []string{name}})
	return err == nil && known.Tables[0].Exists, err
}

func (h host) MetricColumns(name string) ([]tree.Column, error) {
	err := h.tables.describeMetrics([]string{name}, h.tables.stmt.Root)
	return namesOf(h.tables.columns[name]), err
}

func (h host) ListMetrics() (string, error) { return h.tables.catalogMetrics() }

func (h host) ListColumns(names []string) (string, error) { return h.tables.catalogColumns(names) }
