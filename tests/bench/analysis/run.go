package analysis

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// HasSQL reports whether the request is also a statement.
func (r Request) HasSQL() bool { return r.sql != "" }

// HasPromQL reports whether VictoriaMetrics can run the request.
func (r Request) HasPromQL() bool { return r.promQL != nil }

// OnNode runs the request as a page of the console, by /aggregate, or else by PromQL.
func (r Request) OnNode(ctx context.Context, client *node.Client) (Result, error) {
	switch {
	case r.page != nil:
		return nil, r.loadPage(ctx, client)
	case r.aggregate == nil:
		return r.ByPromQL(ctx, client)
	}
	var response aggregateTree
	err := client.Get(ctx, "/aggregate", &response, r.aggregate...)
	got := Result{}
	response.addTo(got, Cell{}, r.zone)
	return got, err
}

// aggregateTree is a response of /aggregate, or one of its groups or windows.
type aggregateTree struct {
	Tags            map[string]string
	Start           time.Time
	Aggregations    map[string]float64
	Groups, Windows []aggregateTree
}

func (a aggregateTree) addTo(result Result, cell Cell, zone *time.Location) {
	for _, value := range a.Tags {
		cell.Tag = value
	}
	if !a.Start.IsZero() {
		cell.Window = a.Start.In(zone).Format(time.DateOnly)
	}
	for _, value := range a.Aggregations {
		result[cell] = value
	}
	for _, part := range append(a.Groups, a.Windows...) {
		part.addTo(result, cell, zone)
	}
}

func (r Request) loadPage(ctx context.Context, client *node.Client) error {
	for _, request := range r.page {
		response, err := client.Do(ctx, http.MethodGet, request.path, "")
		if err != nil {
			return err
		}
		if response.Status != http.StatusOK || !strings.Contains(response.Body, request.want) {
			return fmt.Errorf("%s responded %d: %.300s; want %.300s",
				request.path, response.Status, response.Body, request.want)
		}
	}
	return nil
}

// ByPromQL runs the request on a node or on VictoriaMetrics.
func (r Request) ByPromQL(ctx context.Context, client *node.Client) (Result, error) {
	got := Result{}
	stamp := func(at time.Time) string { return fmt.Sprintf("%d.%03d", at.Unix(), at.UnixMilli()%1000) }
	for _, q := range r.promQL {
		var response struct {
			Data struct {
				Result []struct {
					Metric map[string]string
					Values [][2]json.Number
				}
			}
		}
		last := q.first.Add(time.Duration(len(q.windows)-1) * q.step)
		if err := client.Get(ctx, "/api/v1/query_range", &response, "query", q.text, "nocache", "1",
			"start", stamp(q.first), "end", stamp(last), "step", strconv.Itoa(int(q.step.Seconds()))); err != nil {
			return nil, err
		}
		for _, series := range response.Data.Result {
			var tag string
			for _, value := range series.Metric {
				tag = value
			}
			for _, point := range series.Values {
				seconds, errTime := point[0].Float64()
				value, errValue := point[1].Float64()
				step := int(math.Round((seconds - float64(q.first.UnixMilli())/1000) / q.step.Seconds()))
				if errTime != nil || errValue != nil || step < 0 || step >= len(q.windows) {
					return nil, fmt.Errorf("the result of %s has the point %v", q.text, point)
				}
				got[Cell{tag, q.windows[step]}] = value
			}
		}
	}
	return got, nil
}

// BySQL runs the statement on a node.
func (r Request) BySQL(ctx context.Context, client *node.Client) (Result, error) {
	response, err := client.Do(ctx, http.MethodPost, "/sql", r.sql, "Content-Type", "application/sql")
	if err != nil {
		return nil, err
	}
	if response.Status != http.StatusOK {
		return nil, &node.StatusError{Request: r.sql, Response: response}
	}
	var rows []struct {
		Tag, Start string
		V          float64
	}
	err = json.Unmarshal([]byte(response.Body), &rows)
	got := Result{}
	for _, row := range rows {
		date, _, _ := strings.Cut(row.Start, "T")
		got[Cell{row.Tag, date}] = row.V
	}
	return got, err
}

// OnPlainDuckDB runs the statement on the table of Dataset.CreateTable.
func (r Request) OnPlainDuckDB(ctx context.Context, db *sql.DB) (Result, error) {
	rows, err := db.QueryContext(ctx, r.sql)
	if err != nil {
		return nil, err
	}
	defer func() { _ = rows.Close() }() // Err has the failure.
	var cell Cell
	var start time.Time
	var value float64
	columns, err := rows.Columns()
	var targets []any
	for _, name := range columns {
		targets = append(targets, map[string]any{"tag": &cell.Tag, "start": &start, "v": &value}[name])
	}
	got := Result{}
	for err == nil && rows.Next() {
		err = rows.Scan(targets...)
		if !start.IsZero() {
			cell.Window = start.Format(time.DateOnly)
		}
		got[cell] = value
	}
	return got, errors.Join(err, rows.Err())
}
