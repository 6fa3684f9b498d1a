package duck

import (
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// scan is one pass over a table, shared by several threads. It holds one page at a time.
type scan struct {
	run     *run
	table   *table
	columns []int // index in table.columns of each output column

	mu struct {
		sync.Mutex
		number      int           // the scan's ID at the source; 0 before the first page
		last        bool          // no page follows
		series      []wire.Series // unfinished series of the page
		column, row int           // position in the first of them
	}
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
			if m.last || rows > 0 {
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
			pieces = append(pieces, piece{series: series, samples: samples, lo: m.row, hi: m.row + count})
		}
		rows, m.row = rows+count, m.row+count
		if m.row == samples.Len() {
			m.column, m.row = m.column+1, 0
		}
	}
	return pieces, rows, nil
}

// nextPage reads a page. The caller holds the lock.
func (s *scan) nextPage() error {
	m, first := &s.mu, s.mu.number == 0
	m.series, m.last = nil, true
	if held := s.table.held.Load(); first && held != nil {
		m.series = *held
		return nil
	}
	if first {
		m.number = int(s.run.scans.Add(1))
	}
	page, err := s.run.do(wire.Request{Page: &wire.Page{Scan: m.number, Select: s.table.selected}})
	if err != nil {
		return err
	}
	for i := range page.Series {
		columns := page.Series[i].Columns
		for j := range columns {
			columns[j] = finite(columns[j]) // as aggregations do
		}
		s.table.read.Add(int64(rawdata.LenOf(columns)))
	}
	m.series, m.last = page.Series, !page.More
	// Self-joins and recursive queries scan a table again, the latter thousands of times.
	if first && m.last && s.run.hold(page.Series) {
		s.table.held.Store(&page.Series)
	}
	return nil
}

// close ends a scan that the statement did not need to finish, as with LIMIT.
func (s *scan) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.number != 0 && !s.mu.last {
		_, _ = s.run.do(wire.Request{CloseScan: s.mu.number}) // if the node is gone, the process is about to end
	}
}
