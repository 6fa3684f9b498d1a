package memtable

// rewriteLocked appends a run of samples that become the whole content of their timestamps. newest is the newest sample
// of their series.
func (t *Table) rewriteLocked(c *column, newest *Point, times []int64, values []float64) {
	g := t.mu.active
	for len(times) > 0 {
		at, n := times[0], 1
		for n < len(times) && times[n] == at {
			n++
		}
		if n >= blockPoints {
			dropped := c.dropBlocksAt(at)
			g.samples -= dropped
			g.bytes -= int64(dropped) * pointBytes
		}
		if at <= newest.At {
			g.bytes += c.mark(ReplacesAll)
		}
		t.appendRunLocked(c, times[:n], values[:n], false)
		if at >= c.newest.At {
			c.single = n == 1
		}
		if at >= newest.At {
			*newest = Point{At: at, Value: values[n-1]}
		}
		times, values = times[n:], values[n:]
	}
}

// dropBlocksAt removes the full blocks that have only samples of a timestamp which is about to be rewritten, and
// returns the number of their samples. Otherwise each correction of one event would keep another copy of all its ties.
func (c *column) dropBlocksAt(at int64) (dropped int) {
	var kept []block
	followsMark := false // The mark at the end of a block belongs to the first sample of the next.
	for _, b := range c.blocks() {
		if !followsMark && hasOnly(b.points, at) {
			dropped += len(b.points)
			continue
		}
		kept = append(kept, b)
		followsMark = b.points[len(b.points)-1].At == markAt
	}
	if dropped > 0 {
		c.full = &kept
	}
	return dropped
}

func hasOnly(points []Point, at int64) bool {
	for _, p := range points {
		if p.At != at {
			return false
		}
	}
	return true
}
