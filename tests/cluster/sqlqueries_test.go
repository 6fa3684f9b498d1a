package cluster

import (
	"cmp"
	"maps"
	"math"
	"slices"
)

// sqlQueries are queries that PromQL cannot express. The expected rows of each are computed from the exported samples.
var sqlQueries = []struct {
	name, sql string
	want      func(cpu, mem, jobs sqlMetric) [][]any
}{
	{
		"a percentile over a join: memory while the processor was busy",
		`SELECT host, quantile_cont(m.value, 0.95) FROM cpu c JOIN mem m USING (host, time) WHERE c.value > 80 GROUP ` +
			`BY host ORDER BY host`,
		func(cpu, mem, _ sqlMetric) [][]any {
			return eachHost(cpu, func(host string, samples []sqlSample) []any {
				var found []float64
				for _, s := range samples {
					if at, both := slices.BinarySearchFunc(mem[host], s.at, byTime); both && s.value > 80 {
						found = append(found, mem[host][at].value)
					}
				}
				return []any{quantile(found, 0.95)}
			})
		},
	},
	{
		"the last value before an event",
		`SELECT j.host, epoch(j.time), c.value FROM jobs j ASOF JOIN cpu c ON j.host = c.host AND j.time >= c.time ` +
			`ORDER BY 1, 2`,
		func(cpu, _, jobs sqlMetric) (rows [][]any) {
			for _, host := range slices.Sorted(maps.Keys(jobs)) {
				for _, j := range jobs[host] {
					at, exact := slices.BinarySearchFunc(cpu[host], j.at, byTime)
					if !exact {
						at--
					}
					if at >= 0 {
						rows = append(rows, []any{host, sqlBegin + j.at, cpu[host][at].value})
					}
				}
			}
			return rows
		},
	},
	{
		"the greatest step between two samples",
		`SELECT host, max(abs(step)) FROM (SELECT host, value - lag(value) OVER (PARTITION BY host ORDER BY time) AS step FROM cpu)
		 GROUP BY host ORDER BY host`,
		func(cpu, _, _ sqlMetric) [][]any {
			return eachHost(cpu, func(_ string, samples []sqlSample) []any {
				most := 0.0
				for i := 1; i < len(samples); i++ {
					most = max(most, math.Abs(samples[i].value-samples[i-1].value))
				}
				return []any{most}
			})
		},
	},
	{
		"how many times in a row the processor was busy",
		`SELECT host, max(n) FROM (
			SELECT host, count(*) AS n FROM (
				SELECT host, value, row_number() OVER (PARTITION BY host ORDER BY time)
				                  - row_number() OVER (PARTITION BY host, value > 50 ORDER BY time) AS run FROM cpu)
			WHERE value > 50 GROUP BY host, run)
		 GROUP BY host ORDER BY host`,
		func(cpu, _, _ sqlMetric) [][]any {
			return eachHost(cpu, func(_ string, samples []sqlSample) []any {
				most, run := 0, 0
				for _, s := range samples {
					run++
					if s.value <= 50 {
						run = 0
					}
					most = max(most, run)
				}
				return []any{most}
			})
		},
	},
	{
		"how often each host was the busiest",
		`SELECT host, count(*) FROM (SELECT host, row_number() OVER (PARTITION BY time ORDER BY value DESC, host) AS place FROM cpu)
		 WHERE place = 1 GROUP BY host ORDER BY host`,
		func(cpu, _, _ sqlMetric) [][]any {
			first, most := map[int64]string{}, map[int64]float64{}
			for _, host := range slices.Sorted(maps.Keys(cpu)) {
				for _, s := range cpu[host] {
					if _, known := first[s.at]; !known || s.value > most[s.at] {
						first[s.at], most[s.at] = host, s.value
					}
				}
			}
			return eachHost(cpu, func(host string, _ []sqlSample) []any {
				n := 0
				for _, busiest := range first {
					if busiest == host {
						n++
					}
				}
				return []any{n}
			})
		},
	},
	{
		"the longest silence",
		`SELECT host, max(gap) FROM (SELECT host, epoch(time) - lag(epoch(time)) OVER (PARTITION BY host ORDER BY time) AS gap FROM jobs)
		 GROUP BY host ORDER BY host`,
		func(_, _, jobs sqlMetric) [][]any {
			return eachHost(jobs, func(_ string, samples []sqlSample) []any {
				most := int64(0)
				for i := 1; i < len(samples); i++ {
					most = max(most, samples[i].at-samples[i-1].at)
				}
				return []any{most}
			})
		},
	},
	{
		"a join with a list that only the statement has",
		`SELECT owner, sum(value) FROM cpu JOIN (VALUES ('a', 'red'), ('b', 'blue'), ('c', 'red')) AS t(host, owner) USING (host)
		 GROUP BY owner ORDER BY owner`,
		func(cpu, _, _ sqlMetric) [][]any {
			sums := map[string]float64{}
			for host, owner := range map[string]string{"a": "red", "b": "blue", "c": "red"} {
				for _, s := range cpu[host] {
					sums[owner] += s.value
				}
			}
			return [][]any{{"blue", sums["blue"]}, {"red", sums["red"]}}
		},
	},
	{
		"how often one host was busier than another",
		`SELECT count(*) FROM cpu x JOIN cpu y USING (time) WHERE x.host = 'a' AND y.host = 'b' AND x.value > y.value`,
		func(cpu, _, _ sqlMetric) [][]any {
			n := 0
			for _, s := range cpu["a"] {
				if at, both := slices.BinarySearchFunc(cpu["b"], s.at, byTime); both && s.value > cpu["b"][at].value {
					n++
				}
			}
			return [][]any{{n}}
		},
	},
	{
		"when a running total was reached",
		`SELECT host, min(epoch(time)) FROM (SELECT host, time, sum(value) OVER (PARTITION BY host ORDER BY time) AS total FROM cpu)
		 WHERE total >= 5000 GROUP BY host ORDER BY host`,
		func(cpu, _, _ sqlMetric) [][]any {
			return eachHost(cpu, func(_ string, samples []sqlSample) []any {
				total := 0.0
				for _, s := range samples {
					total += s.value
					if total >= 5000 {
						return []any{sqlBegin + s.at}
					}
				}
				return nil
			})
		},
	},
	{
		"the correlation of two metrics",
		`SELECT host, corr(c.value, m.value) FROM cpu c JOIN mem m USING (host, time) WHERE time < '2026-01-01 ` +
			`02:00:00' GROUP BY host ORDER BY host`,
		func(cpu, mem, _ sqlMetric) [][]any {
			return eachHost(cpu, func(host string, samples []sqlSample) []any {
				var n, x, y, xx, yy, xy float64
				for _, s := range samples {
					if at, both := slices.BinarySearchFunc(mem[host], s.at, byTime); both && s.at < 7200 {
						m := mem[host][at].value
						n, x, y, xx, yy, xy = n+1, x+s.value, y+m, xx+s.value*s.value, yy+m*m, xy+s.value*m
					}
				}
				return []any{(n*xy - x*y) / math.Sqrt((n*xx-x*x)*(n*yy-y*y))}
			})
		},
	},
}

func byTime(s sqlSample, at int64) int { return cmp.Compare(s.at, at) }

// eachHost returns a row for each host: its name and what of returns, unless that is nil.
func eachHost(m sqlMetric, of func(host string, samples []sqlSample) []any) (rows [][]any) {
	for _, host := range slices.Sorted(maps.Keys(m)) {
		if values := of(host, m[host]); values != nil {
			rows = append(rows, append([]any{host}, values...))
		}
	}
	return rows
}

// quantile returns a quantile with interpolation between the nearest two values.
func quantile(values []float64, q float64) float64 {
	slices.Sort(values)
	place := q * float64(len(values)-1)
	low := int(place)
	high := min(low+1, len(values)-1)
	return values[low] + (place-float64(low))*(values[high]-values[low])
}
