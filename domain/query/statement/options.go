package statement

import (
	"strconv"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	// ParametersMax bounds the parameters of a statement.
	ParametersMax = 10_000
	// ParameterBytesMax bounds the total size of their values.
	ParameterBytesMax = 1 << 20
)

// Dialect is the SQL in which a statement is written.
type Dialect uint8

// The dialects.
const (
	DuckDB Dialect = iota
	PostgreSQL
)

// Parameter is the value of a placeholder such as $1. With the type Unknown or Text it acts as a string literal, which
// takes its type from the context.
type Parameter struct {
	Type Type
	Text string // from which the value is cast
	Null bool
}

// Session is what a statement sees of a connection of the PostgreSQL port.
type Session struct {
	ID       uint32
	Settings map[string]string // by the names that SHOW reports
}

// Options are what a client sends besides the text of a statement.
type Options struct {
	Dialect Dialect
	Session Session
	// Parameters are $1, $2 and so on. The format Schema uses only their types, and takes missing ones as Unknown.
	Parameters []Parameter
	// Caller identifies the client's token together with what it allows. Only statements of the same Caller may share
	// a sandbox, and one without a Caller shares none.
	Caller string
}

// With returns the statement with these options.
func (s Statement) With(o Options) (Statement, error) {
	bytes := 0
	for i, p := range o.Parameters {
		if err := checkCharacters("$"+strconv.Itoa(i+1), p.Text); err != nil {
			return Statement{}, err
		}
		bytes += len(p.Text)
	}
	if len(o.Parameters) > ParametersMax || bytes > ParameterBytesMax {
		return Statement{}, fault.Field("parameters", "are too many or too large",
			"at most "+strconv.Itoa(ParametersMax)+", with "+strconv.Itoa(ParameterBytesMax)+" bytes in total")
	}
	s.options = o
	return s, nil
}

// Options returns what With has set.
func (s Statement) Options() Options { return s.options }
