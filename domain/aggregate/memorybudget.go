package aggregate

// MemoryBudget limits the memory that a query may use for its tables and quantile searches. It is safe for concurrent
// use.
type MemoryBudget interface {
	// Take reserves more bytes, or returns an error if they are not available. A negative number releases bytes.
	Take(bytes int64) error
}

// Approximate memory sizes of the parts of a table.
const (
	groupBytes  = 320 // including its tags and the builder's index entry
	cellBytes   = 72
	extraBytes  = 80
	endsBytes   = 64
	stepsBytes  = 48
	sumBytes    = 16 // of a Measure
	targetBytes = 80
	heldBytes   = 8
	edgeBytes   = 360 // including its series, except for the key

	tallyBytes        = 24
	talliedGroupBytes = 80 // its entry in the map, except for the key

	timelineBytes = 160
	timeCellBytes = 96
	tailBytes     = 32 // also of a Head
)

// reserveStepMax bounds how much a builder reserves ahead of its needs.
const reserveStepMax = 1 << 20

// WithMemoryBudget returns q with its memory charged to a; nil means unlimited.
func (q Query) WithMemoryBudget(a MemoryBudget) Query {
	q.memory = a
	return q
}

// MemoryBudget returns the budget that q's memory is charged to; nil means unlimited.
func (q Query) MemoryBudget() MemoryBudget { return q.memory }

// ReserveTable reserves the memory for a table that was built elsewhere.
func (q Query) ReserveTable(groups, cells int) error { return q.reserve(q.tableBytes(groups, cells)) }

func (q Query) reserve(bytes int64) error {
	if q.memory == nil {
		return nil
	}
	return q.memory.Take(bytes)
}

// tableBytes estimates the memory of a table.
func (q Query) tableBytes(groups, cells int) int64 {
	cell := int64(cellBytes)
	for _, d := range [...]struct {
		of    Detail
		bytes int64
	}{
		{^Detail(0), extraBytes}, {DetailEnds, endsBytes}, {DetailSteps, stepsBytes},
	} {
		if q.detail&d.of != 0 {
			cell += d.bytes
		}
	}
	cell += int64(q.detail.sums()) * sumBytes
	return int64(groups)*groupBytes + int64(cells)*cell
}

// groupsBytes estimates the memory of a table's groups.
func (q Query) groupsBytes(groups []Group) (bytes int64) {
	cells := 0
	for i := range groups {
		cells += len(groups[i].Cells)
		bytes += groups[i].Timeline.bytes()
	}
	return bytes + q.tableBytes(len(groups), cells)
}

// charge reserves memory for what the builder adds, in growing steps.
func (b *Builder) charge(bytes int64) error {
	b.credit -= bytes
	if b.credit >= 0 || b.query.memory == nil {
		return nil
	}
	b.step = min(max(2*b.step, 4<<10), reserveStepMax)
	more := max(b.step, -b.credit)
	if err := b.query.memory.Take(more); err != nil {
		return err
	}
	b.credit += more
	b.reserved += more
	return nil
}
