package duck

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
)

// Source provides the tables of a statement.
type Source interface {
	// Do returns the response to a request other than Done, which the caller owns. Calls do not overlap.
	Do(request wire.Request) (wire.Response, error)
}

// link is a statement's use of its Source, and of the memory for what that returns. It is safe for concurrent use.
type link struct {
	heldBytesLeft atomic.Int64
	scans         atomic.Int64 // how many have begun
	mu            struct {
		sync.Mutex
		source  Source
		failure error // the first error of a table function, of which DuckDB keeps only the message
	}
}

func newLink(source Source, heldBytesMax int64) *link {
	l := new(link)
	l.mu.source = source
	l.heldBytesLeft.Store(heldBytesMax)
	return l
}

// do sends a request to the source.
func (l *link) do(request wire.Request) (wire.Response, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.source.Do(request)
}

// fail records the error of a table function, and returns its message.
func (l *link) fail(err error) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mu.failure == nil {
		l.mu.failure = err
	}
	return err.Error()
}

func (l *link) failure() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.failure
}

// hold counts series as held until the statement ends, and reports whether they fit.
func (l *link) hold(series []wire.Series) (fits bool) {
	var bytes int64
	for i := range series {
		bytes += series[i].Bytes()
	}
	if l.heldBytesLeft.Add(-bytes) < 0 {
		l.heldBytesLeft.Add(bytes)
		return false
	}
	return true
}

// requestColumns sends a request for the columns of any number of metrics, in parts that the node accepts.
func (l *link) requestColumns(request wire.Request) (all wire.Trailer, err error) {
	for names := range slices.Chunk(request.Columns, wire.ColumnsMax) {
		part, err := l.do(wire.Request{Columns: names, OmitWide: request.OmitWide})
		if err != nil {
			return all, err
		}
		all.Tables = append(all.Tables, part.Tables...)
		all.Warnings = append(all.Warnings, part.Warnings...)
	}
	return all, nil
}
