// Package wire defines the messages between a node and the process that runs statements for it. Both are the same
// binary, so the format may change with every version.
//
// The node sends Setup once, and Start for each statement. From then on the process sends one Request at a time and
// receives a Response, until it sends Request.Done.
package wire

import (
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// Setup is what a process needs to get ready for any statement.
type Setup struct {
	MemoryBytesMax  int64 // that DuckDB may use
	ProcessBytesMax int64 // that the whole process may use
	Threads         int
}

// Start carries the statement.
type Start struct {
	Text   string
	Format statement.Format
	Now    time.Time // for now() and the like

	Dialect    statement.Dialect
	Parameters []statement.Parameter
	Session    statement.Session
}

// Request is a message from the process. One of the fields before BytesMax is set.
type Request struct {
	Metrics        bool              // the names of all metrics, in Response.Names
	Columns        []string          // the tag keys of these metrics, in Response.Tables
	Count          *Select           // the number of samples, in Response.Count
	Page           *Page             // the next page of a scan, in Response.Series and Response.More
	CloseScan      int               // ends the scan with this number before its last page
	Aggregate      *Aggregate        // partial aggregates, in Response.Series, unless Response.Declined is set
	Newest         *Newest           // Response.Periods and Response.Filled, unless Response.Declined is set
	PromQL         *statement.PromQL // the result, in Response.Series
	AggregateTable *AggregateTable   // the result, in Response.Series and Response.Layout
	Warnings       []string          // for the client; sent at most once, before the result begins
	Done           *Outcome          // gets no response

	// BytesMax bounds the series returned for Aggregate, PromQL and AggregateTable, as Series.Bytes counts them.
	BytesMax int64
	// OmitWide has Columns treat a metric with too many tags as absent, and name it in Response.Warnings.
	OmitWide bool
}

// Response is the node's reply to a Request. If the node cannot reply, it ends the process.
type Response struct {
	Series []Series
	Trailer
}

// Trailer is the part of a Response that follows its series.
type Trailer struct {
	Names    []string
	Tables   []Table
	Count    int64
	Periods  [][2]int64 // the first and last microsecond of each
	Filled   []FilledGroup
	Layout   Layout
	Warnings []string // of PromQL and AggregateTable
	More     bool     // the scan has more pages
	Declined string   // the code of a limit that the aggregation exceeds; the series are incomplete then
}

// Outcome is how a statement ended.
type Outcome struct {
	SandboxMissing []string // parts of the sandbox that the kernel rejected, and why
	Failed         bool     // the fields below are set only if this is
	Kind           fault.Kind
	Code           string
	Message        string
	Position       int // of the error in the statement, 1-based in characters; 0 if unknown
}

// Table is a metric.
type Table struct {
	Exists  bool
	TagKeys []string
}

// Select selects samples of a metric.
type Select struct {
	Metric   string
	From, To int64   // inclusive, in microseconds
	Tags     []Match // all must hold
}

// Bytes estimates the memory that the node needs to hold a selection, without compiling its patterns.
func (s *Select) Bytes() (bytes int) {
	const stringBytes = 16
	for _, m := range s.Tags {
		bytes += len(m.Key) + len(m.Pattern)
		for _, value := range m.Values {
			bytes += stringBytes + len(value)
		}
	}
	return bytes
}

// Match selects series whose tag Key has one of Values, or else matches Pattern as a whole.
type Match struct {
	Key     string
	Values  []string
	Pattern string // in RE2's syntax
}

// Page requests the next page of a scan. A new number starts a scan of Select.
type Page struct {
	Scan   int // from 1
	Select Select
	// MayMerge lets series be merged if they agree in the tags with the keys NeededTags. They then lack other tags, and
	// their event IDs cannot be read.
	MayMerge   bool
	NeededTags []string
}

// Aggregate requests a series for each group, with a row for each window that has samples. The time of a row is the
// instant of the range that is closest to the start of its window, or to 1970 without windows, and its value is the
// minimum. The row therefore satisfies the same conditions on time and value as the samples that it represents.
type Aggregate struct {
	Select     Select
	Comparison aggregate.Comparison // of values with Constant; 0: all values count
	Constant   float64
	GroupBy    []string
	Window     int64     // in microseconds; 0: none
	DaysIn     string    // a time zone whose days are the windows, in place of Window; see NoLocalDays
	Measures   []Measure // what Series.Measures has, in this order
}

// NoLocalDays is the Response.Declined of an Aggregate that is possible only without DaysIn.
const NoLocalDays = "no_local_days"

// AggregateTable requests the result of GET /aggregate: a series for each group, with a row for each window. The time
// of a row is the window's start, and its value is 1 if the window is partial. Its measures are the aggregations, and
// then the window's end. The count is an integer; the other aggregations are floats, with NaN for null.
type AggregateTable struct {
	Query       string // the query string
	Now         time.Time
	OnlyColumns bool // nothing is computed
	LocalStarts bool // a last measure has the window's start in local time
}

// ArgumentNames has the names that aggregate() gives to the common parameters that are keywords of SQL.
var ArgumentNames = map[string]string{"from": "since", "to": "until", "window": "every"}

// ArgumentHint ends an error about the name of an argument.
const ArgumentHint = `; in aggregate(), write since for from, until for to, and every for window, ` +
	`and put "where", "limit" and "tag.host" in double quotes`

// Layout says which columns an AggregateTable has.
type Layout struct {
	HasWindows   bool
	GroupBy      []string
	Aggregations []aggregate.Aggregation
}

// Newest requests the times of the newest samples of each group, as outbound.NewestRequest does.
type Newest struct {
	Groups  Aggregate // without a window and measures
	Samples int
	Now     time.Time
}

// FilledGroup is an outbound.FilledGroup.
type FilledGroup struct {
	Values []string
	Since  int64
}

// Measure is a column of partial aggregates.
type Measure string

// The measures. FirstTime and LastTime are timestamps, and all others are floats.
const (
	Count     Measure = "count"
	Sum       Measure = "sum"
	SumError  Measure = "sum_error" // the exact sum minus Sum
	Max       Measure = "max"
	First     Measure = "first"
	Last      Measure = "last"
	FirstTime Measure = "first_time"
	LastTime  Measure = "last_time"
)

// Series holds the rows of a table that have the same tags.
type Series struct {
	Tags    []string // alternating keys and values
	Columns []rawdata.Column
	// Measures holds the bits of additional numbers for each row. A series with measures has exactly one entry in
	// Columns.
	Measures [][]uint64
	// IDs has, for each of Columns, the event ID of each row. The process sets it if the statement needs them.
	IDs [][]metric.EventID
}

// Tag returns the value of a tag.
func (s *Series) Tag(key string) (value string, set bool) {
	for i := 0; i < len(s.Tags); i += 2 {
		if s.Tags[i] == key {
			return s.Tags[i+1], true
		}
	}
	return "", false
}

// Bytes estimates the memory of s in the process.
func (s *Series) Bytes() int64 {
	const seriesBytes, stringBytes, columnBytes, numberBytes = 72, 16, 64, 8
	bytes := seriesBytes + columnBytes*len(s.Columns)
	for _, text := range s.Tags {
		bytes += stringBytes + len(text)
	}
	for i := range s.Columns {
		numbers := 2 + len(s.Measures)
		if _, regular := s.Columns[i].Step(); regular {
			numbers--
		}
		bytes += numberBytes * numbers * s.Columns[i].Len()
	}
	for _, ids := range s.IDs {
		for _, id := range ids {
			bytes += stringBytes + len(id.Packed())
		}
	}
	return int64(bytes)
}
