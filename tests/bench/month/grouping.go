package month

import (
	"context"
	"encoding/json"
	"math"
	"time"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// grouping describes what a statement in SQL computes: the columns count, avg and max of each group.
type grouping struct {
	selector string // the series, in PromQL
	by       string // the label, which is also a column
	daily    bool   // each day is a group of its own, in the column day
	// apply is the function of the value that is aggregated; nil: the value itself.
	apply func(float64) float64
}

// expect computes the result from the generated series.
func (g grouping) expect(ctx context.Context, d *Data) (Result, error) {
	matchers, err := parser.NewParser(parser.Options{}).ParseMetricSelector(g.selector)
	if err != nil {
		return nil, err
	}
	type group struct {
		name string
		day  int64
	}
	type partial struct{ count, sum, max float64 }
	partials := map[group]*partial{}
	for _, s := range d.matching(matchers) {
		values, current := s.values, group{s.labels.Get(g.by), -1}
		var p *partial
		for scrape := range d.scrapes {
			var start int64
			if g.daily {
				start = s.at(scrape) / day.Milliseconds() * int64(day.Seconds())
			}
			if start != current.day {
				current.day = start
				if partials[current] == nil {
					partials[current] = &partial{max: math.Inf(-1)}
				}
				p = partials[current]
			}
			value := values.next()
			if g.apply != nil {
				value = g.apply(value)
			}
			p.count, p.sum, p.max = p.count+1, p.sum+value, max(p.max, value)
		}
	}
	result := Result{}
	for of, p := range partials {
		mean := p.sum / p.count
		result.addGroup(of.name, of.day, node.Aggregations{"count": &p.count, "avg": &mean, "max": &p.max})
	}
	return result, ctx.Err()
}

// Add adds to a column of a group, on the day that begins at a Unix time; 0 without days.
func (r Result) Add(column, group string, day int64, value float64) {
	r[keyOf(column+" of "+group, day)] += value
}

func (r Result) addGroup(name string, day int64, columns node.Aggregations) {
	for column, value := range columns {
		if value != nil {
			r.Add(column, name, day, *value)
		}
	}
}

// parseRows reads the response to a statement in SQL.
func (g grouping) parseRows(body string) (Result, error) {
	var rows []map[string]any
	if err := json.Unmarshal([]byte(body), &rows); err != nil {
		return nil, err
	}
	result := Result{}
	for _, row := range rows {
		var start int64
		if text, found := row["day"].(string); found {
			parsed, err := time.Parse(time.RFC3339, text)
			if err != nil {
				return nil, err
			}
			start = parsed.Unix()
		}
		columns := node.Aggregations{}
		for column, cell := range row {
			if value, numeric := cell.(float64); numeric {
				columns[column] = &value
			}
		}
		name, _ := row[g.by].(string)
		result.addGroup(name, start, columns)
	}
	return result, nil
}

// ParseAggregate returns a parser for responses of GET /aggregate that are grouped by a tag.
func ParseAggregate(by string) func(string) (Result, error) { return grouping{by: by}.parseAggregate }

// ParseRows returns a parser for responses of POST /sql that are grouped by a column.
func ParseRows(by string) func(string) (Result, error) { return grouping{by: by}.parseRows }

func (g grouping) parseAggregate(body string) (Result, error) {
	var response struct {
		Groups []struct {
			node.Aggregate
			Tags map[string]string
		}
	}
	if err := json.Unmarshal([]byte(body), &response); err != nil {
		return nil, err
	}
	result := Result{}
	for _, group := range response.Groups {
		result.addGroup(group.Tags[g.by], 0, group.Aggregations)
		for _, window := range group.Windows {
			result.addGroup(group.Tags[g.by], window.Start.Unix(), window.Aggregations)
		}
	}
	return result, nil
}
