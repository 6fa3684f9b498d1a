package parquet

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/archive"
)

// cursorSteps is the number of steps in which a full series file is read, so that a month's cursors hold little.
const cursorSteps = 4

// mergePieces calls use with the pieces of each series in some days, ascending by position.
func (a *Archive) mergePieces(ctx context.Context, url string, days []archive.Version, use func([]piece) error) error {
	r := a.newReader(archive.View{URL: url})
	cursors := make([]*cursor, len(days))
	for i, v := range days {
		m, err := a.downloadManifest(ctx, url, v)
		if err != nil {
			return err
		}
		cursors[i] = &cursor{reader: r, parts: m.Parts}
		if err := cursors[i].fill(ctx); err != nil {
			return err
		}
	}
	for pieces := []piece(nil); ; pieces = pieces[:0] {
		cursors = slices.DeleteFunc(cursors, func(c *cursor) bool { return len(c.loaded) == 0 })
		if len(cursors) == 0 {
			return nil
		}
		least := cursors[0].loaded[0].position
		for _, c := range cursors {
			if c.loaded[0].before(least) {
				least = c.loaded[0].position
			}
		}
		for _, c := range cursors {
			for len(c.loaded) > 0 && c.loaded[0].position == least {
				pieces = append(pieces, c.loaded[0])
				c.loaded = c.loaded[1:]
				if err := c.fill(ctx); err != nil {
					return err
				}
			}
		}
		if err := use(pieces); err != nil {
			return err
		}
	}
}

// cursor reads the pieces of a day in order, and leaves nothing in the caches.
type cursor struct {
	*reader
	parts  []*part // that are left
	row    int64   // the next one of the first part
	loaded []piece
}

// fill loads pieces unless there are some, or the day has no more.
func (c *cursor) fill(ctx context.Context) error {
	step := int64(c.limits.series/cursorSteps + 1)
	for len(c.loaded) == 0 && len(c.parts) > 0 {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		o := c.parts[0].Series
		if err := c.cache.use(ctx, o, c.fetch, func(path string) error {
			return decodeFile(o, path, func(f *columnFile) {
				c.loaded = decodePieces(f, rows{c.row, min(c.row+step, f.allRows().to)})
			})
		}); err != nil {
			return err
		}
		c.row += step
		if int64(len(c.loaded)) < step {
			c.cache.discard(o)
			c.parts = c.parts[1:]
			c.row = 0
		}
	}
	return nil
}
