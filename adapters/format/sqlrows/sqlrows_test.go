package sqlrows_test

import (
	"errors"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/adapters/format/sqlrows"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/tests/support/mutate"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

type result struct {
	description statement.Description
	rows        [][]sqlrows.Value
}

func (r *result) Describe(d statement.Description) error {
	r.description = d
	return nil
}

func (r *result) Row(values []sqlrows.Value) error {
	var row []sqlrows.Value
	for _, value := range values {
		row = append(row, slices.Clone(value))
	}
	r.rows = append(r.rows, row)
	return nil
}

func (r *result) encode() []byte {
	encoded := sqlrows.AppendDescription(nil, r.description)
	for _, row := range r.rows {
		encoded = sqlrows.AppendRow(encoded, row)
	}
	return encoded
}

func decode(encoded []byte, pieceBytes int) (*result, error) {
	r := &result{}
	d := sqlrows.NewDecoder(r)
	for piece := range slices.Chunk(encoded, pieceBytes) {
		if _, err := d.Write(piece); err != nil {
			return r, err
		}
	}
	return r, d.Close()
}

func TestResultsRoundTripInAnyPieces(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		want := &result{rows: make([][]sqlrows.Value, rapid.IntRange(1, 5).Draw(t, "rows"))}
		for _, name := range rapid.SliceOfN(rapid.String(), 1, 5).Draw(t, "names") {
			kind := statement.Type(rapid.IntRange(1, int(statement.JSONText)).Draw(t, "type"))
			want.description.Columns = append(want.description.Columns, statement.Column{Name: name, Type: kind})
			values := rapid.SliceOf(rapid.Byte())
			if width := sqlrows.Width(kind); width > 0 {
				values = rapid.SliceOfN(rapid.Byte(), width, width)
			}
			for i := range want.rows {
				want.rows[i] = append(want.rows[i], rapid.OneOf(values, rapid.Just[[]byte](nil)).Draw(t, "value"))
			}
		}
		encoded, piece := want.encode(), rapid.IntRange(1, 300).Draw(t, "piece")
		if got, err := decode(encoded, piece); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%v, %v, want %v", got, err, want)
		}
		if _, err := decode(encoded[:len(encoded)-1], piece); err == nil {
			t.Fatal("a truncated result was accepted")
		}
	})
}

func TestDamagedResults(t *testing.T) {
	encode := func(row ...sqlrows.Value) []byte {
		columns := []statement.Column{{Type: statement.Int16}, {Type: statement.Text}}
		return (&result{statement.Description{Columns: columns}, [][]sqlrows.Value{row}}).encode()
	}
	for _, row := range [][]sqlrows.Value{{{1}, nil}, {nil}, {nil, nil, nil}} {
		if _, err := decode(encode(row...), 7); err == nil {
			t.Errorf("the row %v was accepted", row)
		}
	}
	if _, err := decode(
		encode(nil, make([]byte, sqlrows.RowBytesMax)),
		1<<20,
	); !errors.Is(
		err,
		sqlrows.ErrRowTooLarge,
	) {
		t.Errorf("%v, want %v", err, sqlrows.ErrRowTooLarge)
	}
	mutate.Run(t, 100, func(b []byte) { _, _ = decode(b, 64) }, encode(sqlrows.Value{1, 2}, sqlrows.Value("text")))
}
