package duck

import (
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// scan is one pass over a table, shared by several threads. It holds one page at a time.
type scan struct {
	link         *link
	table        *table
	columns      []int // index in table.columns of each output column
	keptBytesMax int64

	mu struct {
		sync.Mutex
		reads       []wire.Select // that are not finished
		number      int           // the ID of the first of them at the source; 0 before its first page
		bytes       int64         // of the pages so far
		kept        []wire.Series // these pages, while they have at most keptBytesMax
		series      []wire.Series // unfinished series of the page
		column, row int           // position in the first of them
	}
}

// keptBytesMax bounds the metrics that stay in memory after a scan. Recursive queries repeat it thousands of times.
const keptBytesMax = 16 << 20

func newScan(l *link, t *table) *scan {
	s := &scan{link: l, table: t, keptBytesMax: keptBytesMax}
	if held := t.held.Load(); held != nil {
		s.mu.series = *held
	} else {
		s.mu.reads = t.reads()
	}
	return s
}

// singleSeriesRowsMin is the number of rows from which a vector ends at the end of a series. Its tags are then
// constants, which DuckDB hashes and compares once. Fewer rows would not justify the overhead of a vector.
const singleSeriesRowsMin = 512

// next returns the next rows, at most rowsMax. It returns none only at the end of the table.
func (s *scan) next(rowsMax int) (pieces []piece, rows int, err error) {
	m := &s.mu
	m.Lock()
	defer m.Unlock()
	for rows < rowsMax {
		if len(m.series) == 0 {
			if len(m.reads) == 0 || rows > 0 {
				break
			}
			if err := s.nextPage(); err != nil {
				return nil, 0, err
			}
			continue
		}
		series := &m.series[0]
		if m.column == len(series.Columns) {
			m.series, m.column = m.series[1:], 0
			if rows >= singleSeriesRowsMin {
				break
			}
			continue
		}
		samples := &series.Columns[m.column]
		count := min(samples.Len()-m.row, rowsMax-rows)
		if count > 0 {
			pieces = append(pieces, piece{series: series, column: m.column, lo: m.row, hi: m.row + count})
		}
		rows, m.row = rows+count, m.row+count
		if m.row == samples.Len() {
			m.column, m.row = m.column+1, 0
		}
	}
	return pieces, rows, nil
}

// nextPage reads a page. The caller holds the lock, unless no other thread has the scan.
func (s *scan) nextPage() error {
	m := &s.mu
	if m.number == 0 {
		m.number = int(s.link.scans.Add(1))
	}
	request := &wire.Page{Scan: m.number, Select: m.reads[0]}
	if m.bytes > s.keptBytesMax { // Other scans of kept pages may need other tags.
		request.NeededTags, request.MayMerge = s.neededTags()
	}
	page, err := s.link.do(wire.Request{Page: request})
	if err != nil {
		m.reads, m.number = nil, 0
		return err
	}
	for i := range page.Series {
		columns := page.Series[i].Columns
		if s.table.columns[len(s.table.columns)-1] == idColumn {
			page.Series[i].IDs = idsOf(columns)
		}
		for j := range columns {
			columns[j] = finite(columns[j]) // as aggregations do
		}
		s.table.read.Add(int64(rawdata.LenOf(columns)))
		m.bytes += page.Series[i].Bytes()
	}
	m.series, m.kept = page.Series, append(m.kept, page.Series...)
	if !page.More {
		m.reads, m.number = m.reads[1:], 0
	}
	if m.bytes > s.keptBytesMax {
		m.kept = nil
	} else if len(m.reads) == 0 && s.link.hold(m.kept) {
		s.table.held.Store(&m.kept)
	}
	return nil
}

// neededTags returns the keys of the tags among the output columns. mayMerge is true if the scan needs neither all tags
// nor event IDs.
func (s *scan) neededTags() (keys []string, mayMerge bool) {
	for i, c := range s.table.columns {
		switch {
		case c == idColumn:
			return nil, false
		case c.tag != "" && slices.Contains(s.columns, i):
			keys = append(keys, c.tag)
		case c.tag != "":
			mayMerge = true
		}
	}
	return keys, mayMerge
}

// close ends a scan that the statement did not need to finish, as with LIMIT.
func (s *scan) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.number != 0 {
		_, _ = s.link.do(wire.Request{CloseScan: s.mu.number}) // if the node is gone, the process is about to end
	}
}
