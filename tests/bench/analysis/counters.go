package analysis

import (
	"fmt"
	"slices"
	"strconv"
	"time"
)

// EndedHosts returns eight minutes of the CPU counters of 1,000 hosts that were replaced two days ago.
func EndedHosts(today time.Time) Dataset {
	const hosts, cpus, minutes, firstStep = 1000, 4, 8, 3
	modes := []string{"idle", "iowait", "irq", "nice", "softirq", "steal", "system", "user"}
	start := today.Add(-2 * day)
	instanceOf := func(host int) string { return fmt.Sprintf("10.2.%d.%d:9100", host/250, host%250) }
	chart := func(turn int) Request {
		host := (5 + 67*turn) % hosts
		q := rangeQuery{
			text:  fmt.Sprintf("sum by (mode) (rate(cpu_seconds_total{instance=%q}[2m]))", instanceOf(host)),
			first: start.Add(firstStep * time.Minute), step: time.Minute,
		}
		want := Result{}
		for minute := firstStep; minute < minutes; minute++ {
			q.windows = append(q.windows, strconv.Itoa(minute))
			for _, mode := range modes {
				want[Cell{mode, strconv.Itoa(minute)}] = float64(cpus * (host + 1))
			}
		}
		return Request{promQL: []rangeQuery{q}, want: want}
	}
	return Dataset{
		Name: "1000 replaced hosts", Samples: hosts * cpus * len(modes) * minutes,
		End: start.Add(minutes * time.Minute), Queries: []Query{{Name: "chart", Turn: chart}},
		AppendLine: func(lines []byte, i int) []byte {
			series, minute := i/minutes, i%minutes
			host := series / (cpus * len(modes)) // Each of its counters grows by host+1 a second.
			const key = "cpu_seconds_total,cluster=prod-eu-1,cpu=%d,instance=%s,job=node,mode=%s,node=pool-a-%08x"
			return fmt.Appendf(lines, key+" value=%d %d\n",
				series/len(modes)%cpus, instanceOf(host), modes[series%len(modes)], host*7919,
				60*minute*(host+1), start.Add(time.Duration(minute)*time.Minute).UnixMilli())
		},
	}
}

const (
	counterSeries = 32
	counterZones  = 4
	counterDays   = 60
	// counterResetMinutes is how often a counter starts again.
	counterResetMinutes = 17*24*60 + 311
)

// counterGrowth returns by how much a counter has grown in the minute before a sample.
func counterGrowth(series, minute int) int { return 1 + (minute*7919+series*104_729)%(97+series) }

// Counters returns 60 days of 32 counters with a sample a minute, which ended ten days ago.
func Counters(today time.Time) (Dataset, error) {
	zone, err := localZone()
	if err != nil {
		return Dataset{}, err
	}
	const minutes = counterDays * 24 * 60
	end := today.Add(-10 * day)
	all := period{end.Add(-counterDays * day), end}
	totals := make([]int32, minutes*counterSeries)
	for i := range totals {
		series, minute := i%counterSeries, i/counterSeries
		totals[i] = int32(counterGrowth(series, minute))
		if minute > 0 && (minute+1000*series+1000)%counterResetMinutes != 0 {
			totals[i] += totals[i-counterSeries]
		}
	}
	return Dataset{
		Name: "60 days of 32 counters", Samples: len(totals), End: end,
		Queries: []Query{
			monthly("increase", "increase", all, time.UTC),
			monthly("local-increase", "increase", all, zone),
			monthly("rate", "rate", all, time.UTC),
		},
		AppendLine: func(lines []byte, i int) []byte {
			series := i % counterSeries
			at := all.from.Add(time.Duration(i/counterSeries) * time.Minute)
			return fmt.Appendf(lines, "requests_total,pod=p%d,zone=z%d value=%d %d\n",
				series, series%counterZones, totals[i], at.UnixMilli())
		},
	}, nil
}

// monthly returns the increase or the rate of each zone and month. An increase has the minutes that end with a sample
// in the window, and a rate those that begin with one. The range omits the days at which the samples begin and end.
func monthly(name, aggregation string, all period, zone *time.Location) Query {
	minuteOf := func(at time.Time) int { return int(at.Sub(all.from) / time.Minute) }
	inner := period{all.from.Add(day), all.to.Add(-day)}
	return Query{Name: name, Turn: func(turn int) Request {
		within, want := inner.ofTurn(turn), Result{}
		for _, w := range within.months(zone) {
			first, end, divisor := minuteOf(w.from), minuteOf(w.to), 1.0
			if aggregation == "rate" {
				first, end, divisor = first+1, end+1, w.to.Sub(w.from).Seconds()
			}
			for series := range counterSeries {
				growth := 0
				for minute := first; minute < end; minute++ {
					growth += counterGrowth(series, minute)
				}
				want[Cell{fmt.Sprint("z", series%counterZones), w.name}] += float64(growth) / divisor
			}
		}
		return Request{zone: zone, want: want, aggregate: slices.Concat(within.parameters(), []string{
			"metric", "requests_total", "agg", aggregation, "group_by", "zone",
			"window", "1mo", "timezone", zone.String(),
		})}
	}}
}
