package engine

import (
	"container/list"
	"context"
	"fmt"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/ports/progress"
)

// statementsMax bounds the prepared statements per connection.
const statementsMax = 64

// statements caches prepared statements by text. The least recently used one is evicted first.
type statements struct {
	bySQL  map[string]*list.Element
	recent *list.List // of *prepared, the most recently used in front
}

type prepared struct {
	text      string
	statement mapping.PreparedStatement
}

func (s *statements) init() {
	s.bySQL, s.recent = map[string]*list.Element{}, list.New()
}

func (s *statements) clear() {
	for s.recent.Len() > 0 {
		s.drop(s.recent.Back())
	}
}

func (s *statements) drop(e *list.Element) {
	if p, ok := s.recent.Remove(e).(*prepared); ok {
		delete(s.bySQL, p.text)
		mapping.DestroyPrepare(&p.statement)
	}
}

// prepare returns a statement, and done to call after use. Statements with parameters are cached: DuckDB plans them for
// each execution, so only parsing is saved. Statements without parameters are planned once, and DuckDB 1.5.6 stores
// counts and extremes of whole tables in the plan, which become stale. So they are not cached.
func (c *Conn) prepare(text string) (statement mapping.PreparedStatement, done func(), err error) {
	s := &c.statements
	if e, ok := s.bySQL[text]; ok {
		s.recent.MoveToFront(e)
		p, _ := e.Value.(*prepared)
		return p.statement, func() {}, nil
	}
	if mapping.Prepare(c.conn, text, &statement) == mapping.StateError {
		message := mapping.PrepareError(statement)
		mapping.DestroyPrepare(&statement)
		return statement, nil, c.instance.recordFatal(newError(mapping.ErrorTypeInvalid, message))
	}
	if mapping.NParams(statement) == 0 {
		return statement, func() { mapping.DestroyPrepare(&statement) }, nil
	}
	if s.recent.Len() >= statementsMax {
		s.drop(s.recent.Back())
	}
	s.bySQL[text] = s.recent.PushFront(&prepared{text: text, statement: statement})
	return statement, func() {}, nil
}

// Query runs a statement with parameters, each an int64, float64, string, []byte, []int64 or []string. It calls use,
// which may be nil, for each data chunk of the result; a data chunk is valid until use returns. An error from use stops
// the query.
func (c *Conn) Query(ctx context.Context, text string, args []any, use func(DataChunk) error) error {
	var result mapping.Result
	defer mapping.DestroyResult(&result)
	err := c.execute(ctx, text, args, mapping.ExecutePrepared, &result)
	if err != nil || use == nil {
		return err
	}
	for {
		if err := ctx.Err(); err != nil {
			return err
		}
		more, err := nextChunk(result, use)
		if err != nil || !more {
			return err
		}
		progress.Advance(ctx)
	}
}

// execute prepares a statement and starts it with run.
func (c *Conn) execute(
	ctx context.Context, text string, args []any, run func(mapping.PreparedStatement, *mapping.Result) mapping.State,
	result *mapping.Result,
) error {
	return c.guard(ctx, func() error {
		if err := c.instance.admit(text); err != nil {
			return err
		}
		statement, done, err := c.prepare(text)
		if err != nil {
			return fmt.Errorf("prepare: %w", err)
		}
		defer done()
		if err := bind(statement, args); err != nil {
			return fmt.Errorf("bind: %w", err)
		}
		if run(statement, result) == mapping.StateError {
			return c.instance.recordFatal(newError(mapping.ResultErrorType(result), mapping.ResultError(result)))
		}
		return nil
	})
}

func nextChunk(result mapping.Result, use func(DataChunk) error) (more bool, err error) {
	chunk := mapping.FetchChunk(result)
	if chunk.Ptr == nil {
		return false, nil
	}
	defer mapping.DestroyDataChunk(&chunk)
	return true, use(DataChunk{chunk: chunk, rows: int(mapping.DataChunkGetSize(chunk))})
}

func bind(statement mapping.PreparedStatement, args []any) error {
	if want := int(mapping.NParams(statement)); want != len(args) {
		return newError(mapping.ErrorTypeParameterNotResolved, fmt.Sprintf("%d parameters, %d given", want, len(args)))
	}
	for i, arg := range args {
		index := mapping.IdxT(i + 1)
		state := mapping.StateError
		switch v := arg.(type) {
		case int64:
			state = mapping.BindInt64(statement, index, v)
		case float64:
			state = mapping.BindDouble(statement, index, v)
		case string:
			state = mapping.BindVarcharLength(statement, index, v, mapping.IdxT(len(v)))
		case []byte:
			state = mapping.BindBlob(statement, index, v)
		case []int64:
			state = bindList(statement, index, mapping.TypeBigInt, v, mapping.CreateInt64)
		case []string:
			state = bindList(statement, index, mapping.TypeVarchar, v, mapping.CreateVarchar)
		}
		if state == mapping.StateError {
			return newError(mapping.ErrorTypeInvalid,
				fmt.Sprintf("parameter %d of type %T: %s", i+1, arg, mapping.PrepareError(statement)))
		}
	}
	return nil
}

func bindList[T any](
	statement mapping.PreparedStatement, index mapping.IdxT, of mapping.Type, items []T, create func(T) mapping.Value,
) mapping.State {
	itemType := mapping.CreateLogicalType(of)
	defer mapping.DestroyLogicalType(&itemType)
	values := make([]mapping.Value, len(items))
	for i, item := range items {
		values[i] = create(item)
	}
	defer func() {
		for i := range values {
			mapping.DestroyValue(&values[i])
		}
	}()
	list := mapping.CreateListValue(itemType, values)
	defer mapping.DestroyValue(&list)
	return mapping.BindValue(statement, index, list)
}
