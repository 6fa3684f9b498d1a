package shardfile

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	wordBytes = 8
	// pageRowWords is the number of words in a row of a page. DuckDB rewrites a row group when rows are added to it,
	// and frees it only when all of its rows are deleted. So rows are small: a row group takes 4 MiB.
	pageRowWords = 4
	pageRowBytes = pageRowWords * wordBytes
)

// SelectPage returns the statement that reads page $1. PageRows collects its result.
func SelectPage(database string) string {
	return "SELECT bytes, a, b, c, d FROM " + database + ".page_rows WHERE number = $1"
}

// PageRows collects the rows of one page.
type PageRows struct {
	data []byte
	size int
}

// Add adds the next rows.
func (p *PageRows) Add(chunk engine.DataChunk) error {
	p.size = int(chunk.Int64s(0)[0])
	if p.data == nil {
		p.data = make([]byte, 0, p.size+pageRowBytes)
	}
	words := [pageRowWords][]int64{chunk.Int64s(1), chunk.Int64s(2), chunk.Int64s(3), chunk.Int64s(4)}
	for row := range chunk.Rows() {
		for _, column := range words {
			p.data = binary.LittleEndian.AppendUint64(p.data, uint64(column[row]))
		}
	}
	return nil
}

// Page returns the page's bytes, or ErrContent if rows are missing.
func (p *PageRows) Page() ([]byte, error) {
	if p.data == nil || p.size > len(p.data) {
		return nil, fmt.Errorf("%d of %d bytes: %w", len(p.data), p.size, ErrContent)
	}
	return p.data[:p.size], nil
}

// ListPages returns the numbers of the pages that a file has, ascending.
func ListPages(ctx context.Context, c *engine.Conn, database string) ([]int64, error) {
	var numbers []int64
	err := c.Query(ctx, "SELECT number FROM "+database+".pages ORDER BY number", nil,
		func(chunk engine.DataChunk) error {
			numbers = append(numbers, chunk.Int64s(0)...)
			return nil
		})
	if err != nil {
		return nil, fmt.Errorf("list pages: %w", err)
	}
	return numbers, nil
}

// writePages adds and deletes pages so that the file has exactly those of a state, ascending.
func writePages(ctx context.Context, c *engine.Conn, database string, pages []outbound.Page) error {
	stored, err := ListPages(ctx, c, database)
	if err != nil {
		return err
	}
	var added []outbound.Page
	var kept []int64
	for _, p := range pages {
		if _, found := slices.BinarySearch(stored, int64(p.Number)); found {
			kept = append(kept, int64(p.Number))
			continue
		}
		if p.Data == nil {
			return fmt.Errorf("page %d is missing: %w", p.Number, ErrContent)
		}
		added = append(added, p)
	}
	gone := slices.DeleteFunc(stored, func(n int64) bool {
		_, found := slices.BinarySearch(kept, n)
		return found
	})
	if err := dropPages(ctx, c, database, gone); err != nil {
		return fmt.Errorf("drop pages: %w", err)
	}
	err = appendRows(ctx, c, database, "pages", len(added), func(b engine.Batch, first, rows int) {
		numbers := b.Int64s(0)
		for row, p := range added[first : first+rows] {
			numbers[row] = int64(p.Number)
		}
	})
	for _, p := range added {
		if err == nil {
			err = appendPage(ctx, c, database, p)
		}
	}
	if err != nil {
		return fmt.Errorf("write pages: %w", err)
	}
	return nil
}

func dropPages(ctx context.Context, c *engine.Conn, database string, gone []int64) error {
	if len(gone) == 0 {
		return nil
	}
	where := " WHERE number >= $1 AND number <= $2 AND number IN (SELECT unnest($3::BIGINT[]))"
	for _, table := range []string{"pages", "page_rows"} {
		if err := c.Query(ctx, "DELETE FROM "+database+"."+table+where, []any{gone[0], gone[len(gone)-1], gone},
			nil); err != nil {
			return err
		}
	}
	return nil
}

func appendPage(ctx context.Context, c *engine.Conn, database string, p outbound.Page) error {
	rows := max(1, (len(p.Data)+pageRowBytes-1)/pageRowBytes)
	return appendRows(ctx, c, database, "page_rows", rows, func(b engine.Batch, first, rows int) {
		numbers, sizes := b.Int64s(0), b.Int64s(1)
		words := [pageRowWords][]int64{b.Int64s(2), b.Int64s(3), b.Int64s(4), b.Int64s(5)}
		for row := range rows {
			numbers[row], sizes[row] = int64(p.Number), int64(len(p.Data))
			var bytes [pageRowBytes]byte
			copy(bytes[:], p.Data[min(len(p.Data), (first+row)*pageRowBytes):])
			for i, column := range words {
				column[row] = int64(binary.LittleEndian.Uint64(bytes[i*wordBytes:]))
			}
		}
	})
}
