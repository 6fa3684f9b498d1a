package duckdb

import (
	"context"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/session"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// PagesStored implements outbound.ShardKeeper.
func (s *Store) PagesStored(id shard.ID) uint64 {
	r, err := s.replica(id)
	if err != nil {
		return 0
	}
	return r.pagesStored.Load()
}

// ReadPage implements outbound.ShardKeeper. It uses a dedicated connection, since the shard's writes wait for it.
func (s *Store) ReadPage(ctx context.Context, id shard.ID, number uint64) ([]byte, error) {
	running, end, err := s.begin(ctx)
	if err != nil {
		return nil, fmt.Errorf("read page of shard %d: %w", id, err)
	}
	defer end()
	r, err := s.usable(id)
	if err != nil {
		return nil, err
	}
	var page []byte
	err = s.readForWrite(running, r, func() (err error) {
		page, err = r.readPage(running, number)
		return err
	})
	return page, err
}

func (r *replica) readPage(ctx context.Context, number uint64) ([]byte, error) {
	var rows shardfile.PageRows
	err := r.head.Reader(session.Writes)(ctx, shardfile.SelectPage(r.head.Catalog()), []any{int64(number)}, rows.Add)
	if err != nil {
		return nil, err
	}
	page, err := rows.Page()
	if err != nil {
		return nil, failure.Corrupt(r.id, fmt.Errorf("page %d: %w", number, err))
	}
	return page, nil
}

// loadPages returns the pages of a file that is being opened, without their data.
func loadPages(ctx context.Context, c *engine.Conn, r *replica) ([]outbound.Page, error) {
	numbers, err := shardfile.ListPages(ctx, c, r.head.Catalog())
	var pages []outbound.Page
	for _, n := range numbers {
		pages = append(pages, outbound.Page{Number: uint64(n)})
	}
	r.recordPages(pages)
	return pages, err
}

// recordPages records the newest durable page.
func (r *replica) recordPages(pages []outbound.Page) {
	if len(pages) > 0 {
		r.pagesStored.Store(pages[len(pages)-1].Number)
	}
}
