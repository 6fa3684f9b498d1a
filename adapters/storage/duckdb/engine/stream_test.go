package engine_test

import (
	"context"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
)

// TestStream reads more than the instance's memory limit, stops midway, and gets an error after some rows. The
// connection must remain usable after each case.
func TestStream(t *testing.T) {
	c, _ := open(t)
	rows, sum := int64(0), int64(0)
	count := func(chunk engine.DataChunk) error {
		for _, n := range chunk.Int64s(0) {
			rows, sum = rows+1, sum+n
		}
		return nil
	}
	const all = 20_000_000 // of 16 bytes: more than 128 MiB
	if err := c.Stream(t.Context(), "SELECT range, range FROM range($1)", []any{int64(all)}, count); err != nil ||
		rows != all || sum != all*(all-1)/2 {
		t.Fatalf("%d rows, sum %d, %v", rows, sum, err)
	}
	rows = 0
	err := c.Stream(t.Context(),
		"SELECT CASE WHEN range = 1000000 THEN error('no more')::BIGINT ELSE range END FROM range($1)",
		[]any{int64(all)}, count)
	if err == nil || !strings.Contains(err.Error(), "no more") || rows == 0 {
		t.Errorf("%d rows, %v, want some and an error", rows, err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	err = c.Stream(ctx, "SELECT range FROM range($1)", []any{int64(all)}, func(engine.DataChunk) error {
		cancel()
		return nil
	})
	if err == nil {
		t.Error("a canceled stream has no error")
	}
	if err := c.Exec(t.Context(), "BEGIN"); err != nil {
		t.Fatal(err)
	}
	err = c.Stream(t.Context(), "SELECT error('no more')::BIGINT", nil, count)
	if err == nil || !strings.Contains(err.Error(), "no more") || strings.Contains(err.Error(), "end the query") {
		t.Errorf("in a transaction: %v", err)
	}
	if err := c.Exec(t.Context(), "ROLLBACK"); err != nil {
		t.Fatal(err)
	}
	rows = 0
	if err := c.Stream(t.Context(), "SELECT $1::BIGINT", []any{int64(5)}, count); err != nil || rows != 1 {
		t.Errorf("%d rows, %v, want one", rows, err)
	}
}
