package duck_test

import (
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// TestImpliedBounds checks from which hour on the samples and partials of cpu are requested; 0 stands for all time.
func TestImpliedBounds(t *testing.T) {
	f := func(from string, want int64) {
		t.Helper()
		s := newSource()
		text := "SELECT count(*) FROM " + strings.ReplaceAll(from, "$t", "'1970-01-03 12:00:00'")
		if _, err := run(t, s, text, statement.CSV); err != nil || len(s.read) == 0 {
			t.Errorf("%s: %v after reading %v", text, err, s.read)
		}
		for _, a := range s.aggregates {
			s.read = append(s.read, a.Select)
		}
		for _, read := range s.read {
			if got := max(0, read.From/time.Hour.Microseconds()); read.Metric == "cpu" && got != want {
				t.Errorf("%s reads from hour %d, want %d", text, got, want)
			}
		}
	}
	f("cpu WHERE time::DATE = $t", 48)
	f("cpu WHERE today() <= date_trunc('hour', time)", 24)
	f("cpu WHERE time_bucket('1h', time) BETWEEN $t AND '1971-01-01'", 48)
	f("cpu WHERE (time AT TIME ZONE 'Asia/Tokyo')::DATE IN ($t, '1971-01-01')", 32)
	f("cpu WHERE time IN ('1971-01-01', $t)", 60)
	f("cpu WHERE time > '1971-01-01' OR (time >= $t AND host = 'a')", 60)
	f("mem m JOIN cpu c ON c.time >= $t", 60)
	f("mem m LEFT JOIN cpu USING (time) WHERE m.time >= $t", 60)
	f("cpu c JOIN mem m ON m.time = c.time JOIN mem n ON m.time = n.time WHERE n.time >= $t", 60)

	f("cpu WHERE time::DATE <= $t", 0)
	f("cpu WHERE time::DATE <> $t", 0)
	f("cpu WHERE last_day(time) >= $t", 0)
	f("cpu WHERE time IN ($t, time)", 0)
	f("cpu WHERE time >= $t OR value > 1", 0)
	f("cpu c LEFT JOIN mem m ON m.time = c.time AND c.time >= $t AND m.time >= $t", 0)
	f("cpu c FULL JOIN mem ON c.time >= $t", 0)
	f("cpu c ANTI JOIN mem ON c.time >= $t", 0)
	f("mem m ASOF JOIN cpu USING (time) WHERE m.time >= $t", 0)
	f("mem m JOIN cpu c ON m.time = c.time OR c.value = 1 WHERE m.time >= $t", 0)
}
