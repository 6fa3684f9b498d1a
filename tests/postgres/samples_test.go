package postgres

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"
)

type sample struct {
	time  time.Time
	value float64
	tags  []string // "" for none
}

type sampleMetric struct {
	name    string
	keys    []string // sorted
	samples []sample // each at another time
}

// sampleMetrics returns the rows of the comparison with PostgreSQL. sales has cents over more than a year. usage has
// quarters, whose sums are exact, around the changes of the clocks in Europe and America. All rates are ties in cents.
func sampleMetrics() []sampleMetric {
	dice := rand.New(rand.NewPCG(1, 1))
	pick := func(from ...string) string { return from[dice.IntN(len(from))] }
	sales := sampleMetric{name: "sales", keys: []string{"product", "promo", "store", "units"}}
	for i := range 300 {
		at := time.Date(2024, 12, 1, 30*i, 0, dice.IntN(30*3600), dice.IntN(4)*250e6, time.UTC)
		sales.samples = append(sales.samples, sample{at, float64(dice.IntN(32000)-2000) / 100, []string{
			fmt.Sprint(pick("tea-", "mug-", "KIT-"), 1+dice.IntN(12)), pick("", "", "", "SPRING_25", "vip"),
			pick("Lisbon", "san jose", "Malmö", "king's cross"), strconv.Itoa(1 + dice.IntN(12)),
		}})
	}
	usage := sampleMetric{name: "usage", keys: []string{"dc", "host"}}
	for _, day := range []int{67, 88, 298, 305} { // the Saturdays before
		for i := range 96 {
			at := time.Date(2025, 1, day, 0, 30*i, 0, 0, time.UTC)
			tags := [][]string{{"east", "api-1"}, {"west", "api-2"}, {"east", "db-1"}}[i%3]
			usage.samples = append(usage.samples, sample{at, float64(1+dice.IntN(400)) / 4, tags})
		}
	}
	rates := sampleMetric{name: "rates", keys: []string{"currency"}}
	for i := range 80 {
		at := time.Date(2025, 10, 20, 6*i, 0, 0, 0, time.UTC)
		tags := []string{[]string{"USD", "CHF"}[i%2]}
		rates.samples = append(rates.samples, sample{at, float64(805+10*dice.IntN(200)) / 1000, tags})
	}
	return []sampleMetric{sales, usage, rates}
}

// line returns sample i in line protocol.
func (m sampleMetric) line(i int) string {
	s, series := m.samples[i], []string{m.name}
	for k, value := range s.tags {
		if value != "" {
			series = append(series, m.keys[k]+"="+strings.ReplaceAll(value, " ", `\ `))
		}
	}
	return fmt.Sprintf("%s value=%v %d", strings.Join(series, ","), s.value, s.time.UnixNano())
}

func (m sampleMetric) createTable() string {
	var rows []string
	for _, s := range m.samples {
		tags := strings.ReplaceAll("$$"+strings.Join(s.tags, "$$, $$")+"$$", "$$$$", "NULL")
		rows = append(rows, fmt.Sprintf("('%s', %v, %s)", s.time.Format(time.RFC3339Nano), s.value, tags))
	}
	return fmt.Sprintf(`CREATE TABLE %[1]s (time timestamptz NOT NULL, value float8 NOT NULL, %s text);
		INSERT INTO %[1]s VALUES %[3]s`, m.name, strings.Join(m.keys, " text, "), strings.Join(rows, ", "))
}
