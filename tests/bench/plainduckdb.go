package main

import (
	"context"
	"database/sql"
	"errors"
	"os"
	"time"

	_ "github.com/duckdb/duckdb-go/v2" // the driver

	"github.com/raftmetrics/raftmetrics/tests/bench/analysis"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const plainName = "DuckDB"

// plainDuckDB is one table in a file. It runs in this process, with one thread, which takes the least CPU time.
type plainDuckDB struct {
	file string
	db   *sql.DB
}

// create runs the statement that creates the table, and returns the size of the file.
func (p *plainDuckDB) create(ctx context.Context, statement, csv string) (bytes int64, err error) {
	if err := p.reopen(); err != nil {
		return 0, err
	}
	if _, err := p.db.ExecContext(ctx, "SET VARIABLE csv = ?", csv); err != nil {
		return 0, err
	}
	if _, err := p.db.ExecContext(ctx, statement+"; CHECKPOINT"); err != nil {
		return 0, err
	}
	return diskBytes(p.file)
}

// reopen empties DuckDB's caches.
func (p *plainDuckDB) reopen() error {
	errClose := p.close()
	db, err := sql.Open("duckdb", p.file+"?threads=1")
	if err == nil {
		db.SetMaxOpenConns(1) // A variable belongs to its connection.
	}
	p.db = db
	return errors.Join(errClose, err)
}

// close may be called on nil.
func (p *plainDuckDB) close() error {
	if p == nil || p.db == nil {
		return nil
	}
	return p.db.Close()
}

func (p *plainDuckDB) cpu() time.Duration { return node.CPUOf(os.Getpid()) }

func (p *plainDuckDB) run(ctx context.Context, r analysis.Request) (analysis.Result, error) {
	return r.OnPlainDuckDB(ctx, p.db)
}
