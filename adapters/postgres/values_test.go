package postgres

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// TestRandomValues has pgx decode both encodings of values of each type.
func TestRandomValues(t *testing.T) {
	r, types := random(t), pgtype.NewMap()
	f := func(kind statement.Type, value, want any) {
		t.Helper()
		raw, err := binary.Append(nil, binary.LittleEndian, value)
		must(t, err)
		oid := pgsql.Types[kind].OID
		zone := time.FixedZone("", []int{0, 19800, -17762}[r.IntN(3)])
		for format, encode := range []encoder{textEncoder(kind, zone), binaryEncoder(kind, types)} {
			encoded, err := encode([]byte("x"), raw)
			must(t, err)
			var got any
			must(t, types.Scan(oid, int16(format), encoded[1:], &got))
			switch v := got.(type) {
			case time.Time:
				got = v.UTC()
			case pgtype.Numeric:
				got, _ = v.Value()
			}
			if fmt.Sprint(got) != fmt.Sprint(want) {
				t.Fatalf("%s %q is read as %v, want %v", pgsql.Types[kind].Name, encoded[1:], got, want)
			}
		}
	}
	same := func(kind statement.Type, value any) { f(kind, value, value) }
	for _, special := range []float64{math.NaN(), math.Inf(1), math.Inf(-1), math.Copysign(0, -1)} {
		same(statement.Float64, special)
	}
	for _, sign := range []pgtype.InfinityModifier{pgtype.Infinity, pgtype.NegativeInfinity} {
		f(statement.Date, int32(sign)*math.MaxInt32, sign)
		f(statement.Timestamp, int64(sign)*math.MaxInt64, sign)
	}
	f(statement.UUID, []byte("01020000-0000-0000-0000-000000000000"), [16]byte{1, 2})
	for range 1000 {
		n := int64(r.Uint64()) >> r.IntN(64)
		same(statement.Boolean, n > 0)
		same(statement.Int16, int16(n))
		same(statement.Int32, int32(n))
		same(statement.Int64, n)
		same(statement.Float32, math.Float32frombits(r.Uint32()))
		same(statement.Float64, math.Float64frombits(r.Uint64()))
		same(statement.Float64, float64(n)/1000)
		same(statement.Bytes, []byte{byte(n), 0})
		decimal := fmt.Sprintf("%d.%d1", n, r.Uint32())
		f(statement.Decimal, []byte(decimal), decimal)
		f(statement.Date, int32(n%1e6), time.Unix(n%1e6*secondsPerDay, 0).UTC())
		f(statement.Timestamp, n%1e17, time.UnixMicro(n%1e17).UTC())
		f(statement.LocalTimestamp, n%1e17, time.UnixMicro(n%1e17).UTC())
		clock := r.Int64N(secondsPerDay * 1e6)
		f(statement.Time, clock, pgtype.Time{Microseconds: clock, Valid: true})
		i := pgtype.Interval{Months: r.Int32N(3) - 1, Days: r.Int32N(5) - 2, Microseconds: n, Valid: true}
		f(statement.Interval, []int32{i.Months, i.Days, int32(n), int32(n >> 32)}, i)
	}
}

func TestRandomBinaryArrays(t *testing.T) {
	r, types := random(t), pgtype.NewMap()
	for range 1000 {
		texts := make([]pgtype.Text, r.IntN(4))
		for i := range texts {
			texts[i] = pgtype.Text{String: `a"\, {}NULL`[r.IntN(12):], Valid: r.IntN(4) > 0}
		}
		encoded, err := types.Encode(pgtype.TextArrayOID, pgtype.BinaryFormatCode, texts, nil)
		must(t, err)
		literal, err := arrayLiteralOf(types, encoded)
		must(t, err)
		got, _ := pgsql.ParseArray(literal)
		if !slices.EqualFunc(got, texts, func(g statement.Parameter, w pgtype.Text) bool {
			return g.Null != w.Valid && (g.Null || g.Text == w.String)
		}) {
			t.Fatalf("%v is read as %s", texts, literal)
		}
		encoded[r.IntN(len(encoded))] = byte(r.Uint32())
		literal, err = arrayLiteralOf(types, encoded[:r.IntN(len(encoded)+1)])
		if _, valid := pgsql.ParseArray(literal); !valid && err == nil {
			t.Fatalf("a damaged array is read as %q", literal)
		}
	}
}
