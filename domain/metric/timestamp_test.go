package metric_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

func TestParseTimestamp(t *testing.T) {
	for text, want := range map[string]metric.Timestamp{
		"1970-01-01T00:00:00Z":             0,
		"1970-01-01T00:00:00.000001Z":      1,
		"1969-12-31T23:59:59.999999Z":      -1,
		"2024-08-01T12:00:00Z":             1722513600_000000,
		"2024-08-01T12:00:00+02:00":        1722506400_000000,
		"2024-08-01T12:00:00.5-23:59":      1722599940_500000,
		"2024-02-29T00:00:00Z":             1709164800_000000,
		"0001-01-01T00:00:00Z":             metric.TimestampMin,
		"9999-12-31T23:59:59.999999Z":      metric.TimestampMax,
		"9999-12-31T23:59:59.999999999Z":   metric.TimestampMax,
		"2024-08-01T12:00:00.123456789Z":   1722513600_123456,
		"1969-12-31T23:59:59.9999995Z":     -1,
		"9999-12-31T23:59:59.999999+00:00": metric.TimestampMax,
	} {
		got, err := metric.ParseTimestamp("timestamp", text)
		if err != nil || got != want {
			t.Errorf("ParseTimestamp(%q)=%d, %v, want %d", text, got, err, want)
		}
	}
	for _, text := range []string{
		"", "now", "2024-08-01", "2024-08-01T12:00:00", "2024-08-01 12:00:00Z", "2024-08-01T12:00Z", "1722513600",
		"2024-08-01T12:00:00.1234567890Z", "2024-08-01T12:00:00,5Z", "2024-08-01T1:00:00Z", "2024-8-01T12:00:00Z",
		"2024-08-01T24:00:00Z", "2024-08-01T12:00:60Z", "2023-02-29T00:00:00Z", "2024-08-01T12:00:00z",
		"2024-08-01T12:00:00+24:00", "2024-08-01T12:00:00+23:60", "2024-08-01T12:00:00+0200",
		"0000-12-31T23:59:59Z", "0001-01-01T00:00:00+01:00", "9999-12-31T23:59:59-01:00", "10000-01-01T00:00:00Z",
		strings.Repeat("9", 1000), "\xff\xfe",
	} {
		_, err := metric.ParseTimestamp("from", text)
		wantInvalid(t, fmt.Sprintf("ParseTimestamp(%q)", text), err)
		if err != nil && (len(err.Error()) > 300 || !strings.HasPrefix(err.Error(), "from: ")) {
			t.Errorf("ParseTimestamp(%q) says %q, want the field and a short text", text, err)
		}
	}
}

func TestTimestampRoundTrip(t *testing.T) {
	property.Check(t, func(r *rapid.T) {
		micros := rapid.Int64Range(int64(metric.TimestampMin), int64(metric.TimestampMax)).Draw(r, "micros")
		ts, err := metric.NewTimestamp(micros)
		if err != nil {
			r.Fatalf("NewTimestamp(%d): %v", micros, err)
		}
		text := ts.String()
		again, err := metric.ParseTimestamp("timestamp", text)
		if err != nil || again != ts {
			r.Fatalf("%d is %s is %d, %v", ts, text, again, err)
		}
		if appended := ts.AppendTo([]byte("at ")); string(appended) != "at "+text {
			r.Fatalf("AppendTo=%q, want %q", appended, text)
		}
		if of, err := metric.TimestampOf(ts.Time().Add(999 * time.Nanosecond)); err != nil || of != ts {
			r.Fatalf("TimestampOf truncates %s to %s, %v", text, of, err)
		}
	})
}

func TestTimestampLimits(t *testing.T) {
	for _, micros := range []int64{
		int64(metric.TimestampMin) - 1, int64(metric.TimestampMax) + 1, -1 << 63, 1<<63 - 1,
	} {
		_, err := metric.NewTimestamp(micros)
		wantInvalid(t, fmt.Sprint("NewTimestamp ", micros), err)
	}
	_, err := metric.TimestampOf(time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC))
	wantInvalid(t, "year 10000", err)
}

// TestFormatMatchesPackageTime compares timestamp formatting with package time.
func TestFormatMatchesPackageTime(t *testing.T) {
	check := func(t rapid.TB, at metric.Timestamp) {
		if got, want := at.String(), at.Time().Format(time.RFC3339Nano); got != want {
			t.Fatalf("%d is %s, want %s", at, got, want)
		}
	}
	const day = 86_400_000_000
	for at := metric.Timestamp(-135_000 * day); at < 157_000*day; at += day { // two cycles of 400 years
		check(t, at)
	}
	for _, at := range []metric.Timestamp{metric.TimestampMax, metric.TimestampMax + 1, metric.TimestampMin - 1} {
		check(t, at)
	}
	property.Check(t, func(r *rapid.T) {
		check(r,
			metric.Timestamp(rapid.Int64Range(int64(metric.TimestampMin), int64(metric.TimestampMax)).Draw(r, "at")))
	})
}

// FuzzParseTimestamp compares the parser with package time, which accepts slightly more.
func FuzzParseTimestamp(f *testing.F) {
	for _, seed := range []string{
		"2024-08-01T12:00:00Z", "2024-02-29T23:59:59.999999-23:59", "0001-01-01T00:00:00+00:01", "9999-12-31T23:59:59Z",
		"1900-02-29T00:00:00Z", "2024-08-01T12:00:00,5Z", "2024-08-01T1:00:00Z", "2024-08-01T12:00:60Z",
		"2024-08-01T12:00:00+24:00",
		"0000-12-31T23:59:59-00:01", "0000-02-29T00:00:00Z", "2024-08-01T12:00:00.Z", "2024-08-01T12:00:00.1234567Z",
		"2024-04-31T00:00:00Z", "2024-00-01T00:00:00Z", "2024-13-01T00:00:00Z", "2024-01-00T00:00:00Z",
		"2024-08-01T12:00:00.5",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, err := metric.ParseTimestamp("timestamp", text)
		parsed, parseErr := time.Parse(time.RFC3339Nano, text)
		want, rangeErr := metric.TimestampOf(parsed)
		if valid := parseErr == nil && rangeErr == nil && isStrict(text); valid != (err == nil) ||
			valid && got != want {
			t.Fatalf("ParseTimestamp(%q)=%s, %v, want %s, valid=%v", text, got, err, want, valid)
		}
	})
}

// isStrict reports whether text, which time.Parse accepts, avoids that function's extensions: a one-digit hour, a comma
// before the fraction, an offset of a day or more, and more than nine fractional digits.
func isStrict(text string) bool {
	const hourEnd = len("2006-01-02T15")
	_, fraction, _ := strings.Cut(text, ".")
	if text[hourEnd] != ':' || strings.Contains(text, ",") ||
		strings.IndexFunc(fraction, func(r rune) bool { return r < '0' || r > '9' }) > 9 {
		return false
	}
	offset := text[len(text)-len("hh:mm"):]
	return text[len(text)-1] == 'Z' || (offset[:2] <= "23" && offset[3:] <= "59")
}

// TestEveryDayParses parses every day in the range of a timestamp, and rejects the day after the last of each month.
func TestEveryDayParses(t *testing.T) {
	const day = 86_400_000_000
	for at := metric.TimestampMin; at <= metric.TimestampMax; at += day {
		text := at.String()
		if got, err := metric.ParseTimestamp("timestamp", text); err != nil || got != at {
			t.Fatalf("ParseTimestamp(%s)=%s, %v", text, got, err)
		}
		if next := (at + day).Time().Day(); next != 1 {
			continue
		}
		after := fmt.Sprintf("%s%02d%s", text[:8], at.Time().Day()+1, text[10:])
		if got, err := metric.ParseTimestamp("timestamp", after); err == nil {
			t.Fatalf("ParseTimestamp(%s)=%s, want an error", after, got)
		}
	}
}

func TestTimestampIsANumberInJSON(t *testing.T) {
	got, err := json.Marshal(metric.Timestamp(1_700_000_000_000_001))
	if want := "1700000000000001"; err != nil || string(got) != want {
		t.Errorf("JSON=%s, %v, want %s, as in the stored formats", got, err, want)
	}
}

func BenchmarkParseTimestamp(b *testing.B) {
	for _, text := range []string{"2024-08-01T12:34:56Z", "2024-08-31T12:34:56.789012Z"} {
		b.Run(text, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, err := metric.ParseTimestamp("timestamp", text); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func BenchmarkAppendTimestamp(b *testing.B) {
	at, err := metric.ParseTimestamp("timestamp", "2024-08-01T12:34:56Z")
	if err != nil {
		b.Fatal(err)
	}
	text := make([]byte, 0, 64)
	b.ReportAllocs()
	for b.Loop() {
		text = at.AppendTo(text[:0])
	}
}
