package postgres

import (
	"bytes"
	"database/sql"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
	"github.com/raftmetrics/raftmetrics/adapters/format/sqlrows"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// encoder appends a value that is not NULL.
type encoder func(to []byte, v sqlrows.Value) ([]byte, error)

const (
	secondsPerDay = 24 * 60 * 60
	// PostgreSQL counts dates and times from the year 2000.
	epochDays   = 10957
	epochMicros = epochDays * secondsPerDay * 1e6
)

func binaryEncoder(t statement.Type, types *pgtype.Map) encoder {
	var parsed sql.Scanner
	switch t {
	case statement.Decimal:
		parsed = &pgtype.Numeric{}
	case statement.UUID:
		parsed = &pgtype.UUID{}
	default:
		return func(to []byte, v sqlrows.Value) ([]byte, error) { return appendBinary(to, t, v), nil }
	}
	return func(to []byte, v sqlrows.Value) ([]byte, error) {
		if err := parsed.Scan(string(v)); err != nil {
			return nil, err
		}
		return types.Encode(pgsql.Types[t].OID, pgtype.BinaryFormatCode, parsed, to)
	}
}

func appendBinary(to []byte, t statement.Type, v sqlrows.Value) []byte {
	switch t {
	case statement.Text, statement.Bytes, statement.JSONText:
		return append(to, v...)
	case statement.Date:
		return binary.BigEndian.AppendUint32(to, uint32(sinceEpoch(v.Int(), epochDays, math.MaxInt32)))
	case statement.Timestamp, statement.LocalTimestamp:
		return binary.BigEndian.AppendUint64(to, uint64(sinceEpoch(v.Int(), epochMicros, math.MaxInt64)))
	default: // numbers and the parts of an interval differ only in their order
		to = append(to, v...)
		slices.Reverse(to[len(to)-len(v):])
		return to
	}
}

func sinceEpoch(n, epoch, infinity int64) int64 {
	switch {
	case n == infinity:
		return infinity
	case n < epoch-infinity:
		return -infinity - 1
	}
	return n - epoch
}

func textEncoder(t statement.Type, zone *time.Location) encoder {
	return func(to []byte, v sqlrows.Value) ([]byte, error) { return appendText(to, t, v, zone), nil }
}

func appendText(to []byte, t statement.Type, v sqlrows.Value, zone *time.Location) []byte {
	switch t {
	case statement.Boolean:
		return append(to, "ft"[v.Int()&1])
	case statement.Int16, statement.Int32, statement.Int64:
		return strconv.AppendInt(to, v.Int(), 10)
	case statement.Float32, statement.Float64:
		return appendFloat(to, v.Float(), 8*len(v))
	case statement.Bytes:
		return hex.AppendEncode(append(to, `\x`...), v)
	case statement.Date, statement.LocalTimestamp, statement.Timestamp:
		return appendTimestamp(to, t, v.Int(), zone)
	case statement.Time:
		return appendClock(to, v.Int())
	case statement.Interval:
		months, days, micros := v.Interval()
		if months != 0 {
			to = fmt.Appendf(to, "%d mons ", months)
		}
		if days != 0 {
			to = fmt.Appendf(to, "%d days ", days)
		}
		return appendClock(to, micros)
	default:
		return append(to, v...)
	}
}

// appendFloat appends the shortest digits that identify a number, with an exponent where PostgreSQL has one.
func appendFloat(to []byte, f float64, bits int) []byte {
	switch size := math.Abs(f); {
	case math.IsInf(f, 1):
		return append(to, "Infinity"...)
	case math.IsInf(f, -1):
		return append(to, "-Infinity"...)
	case size >= 1e15, size != 0 && size < 1e-4:
		return strconv.AppendFloat(to, f, 'e', -1, bits)
	}
	return strconv.AppendFloat(to, f, 'f', -1, bits)
}

func appendTimestamp(to []byte, t statement.Type, n int64, zone *time.Location) []byte {
	at, layout, infinity := time.UnixMicro(n), "-01-02 15:04:05.999999", int64(math.MaxInt64)
	if t == statement.Date {
		at, layout, infinity = time.Unix(n*secondsPerDay, 0), "-01-02", math.MaxInt32
	}
	switch n {
	case infinity:
		return append(to, "infinity"...)
	case -infinity:
		return append(to, "-infinity"...)
	}
	at = at.UTC()
	if t == statement.Timestamp {
		at = at.In(zone)
	}
	year, era := at.Year(), ""
	if year < 1 {
		year, era = 1-year, " BC"
	}
	for digit := 1000; digit > year; digit /= 10 {
		to = append(to, '0')
	}
	to = at.AppendFormat(strconv.AppendInt(to, int64(year), 10), layout)
	if t == statement.Timestamp {
		zero := []byte(":00")
		to = bytes.TrimSuffix(bytes.TrimSuffix(at.AppendFormat(to, "-07:00:00"), zero), zero)
	}
	return append(to, era...)
}

// appendClock appends microseconds as hours, minutes and seconds.
func appendClock(to []byte, micros int64) []byte {
	size := uint64(micros)
	if micros < 0 {
		to = append(to, '-')
		size = -size
	}
	seconds, fraction := size/1e6, strings.TrimRight(fmt.Sprintf(".%06d", size%1e6), ".0")
	return fmt.Appendf(to, "%02d:%02d:%02d%s", seconds/3600, seconds/60%60, seconds%60, fraction)
}
