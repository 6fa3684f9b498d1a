package cluster

import (
	"cmp"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// ask returns the result of a query through an interface of any gateway, and the query as far as that can express it.
func (s *shares) ask(name string, q shareQuery) (shareValues, shareQuery) {
	s.t.Helper()
	r := shareReader{shares: s, gateway: anyOf(s.Rand, s.gateways...), token: node.Token}
	if q.onlyWeb {
		r.token = partToken
	}
	r.from, r.to = q.from.Format(time.RFC3339), q.until.Add(-time.Microsecond).Format(time.RFC3339Nano)
	switch name {
	case "SQL":
		return r.sql(q), q
	case "command":
		return r.command(q), q
	case "PromQL":
		q.fill, q.top, q.bottom, q.isPromQL = "", 0, 0, true
		return r.promQL(q), q
	}
	return r.native(q), q
}

type shareReader struct {
	*shares
	gateway         *fleet.Node
	token, from, to string
}

func (r shareReader) request(method, path, body string) string {
	r.t.Helper()
	response, err := r.gateway.Client.Do(r.t.Context(), method, path, body, "Authorization", "Bearer "+r.token)
	if err != nil || response.Status != http.StatusOK {
		r.t.Fatalf("%s %s: %d %s %v", path, body, response.Status, response.Body, err)
	}
	return response.Body
}

func (r shareReader) native(q shareQuery) shareValues {
	r.t.Helper()
	query := url.Values{"metric": {"calls"}, "from": {r.from}, "to": {r.to}}
	for _, pair := range q.parameters() {
		query.Add(pair[0], pair[1])
	}
	type part struct {
		Tags            map[string]string
		Start           time.Time
		Aggregations    map[string]*float64
		Groups, Windows []part
	}
	var response part
	must(r.t, json.Unmarshal([]byte(r.request(http.MethodGet, "/aggregate?"+query.Encode(), "")), &response))
	values := shareValues{}
	for _, group := range append(response.Groups, response) {
		for _, window := range append(group.Windows, group) {
			if value := window.Aggregations[q.agg]; value != nil {
				values[shareCell{group.Tags[q.by], q.startOf(window.Start)}] = *value
			}
		}
	}
	return values
}

func (r shareReader) sql(q shareQuery) shareValues {
	r.t.Helper()
	statement := fmt.Sprintf("FROM aggregate('calls', since := '%s', until := '%s'", r.from, r.to)
	var conditions []string
	for _, pair := range q.parameters() {
		if pair[0] == "where" {
			conditions = append(conditions, pair[1])
			continue
		}
		statement = fmt.Sprintf("%s, %q := '%s'", statement, strings.Replace(pair[0], "window", "every", 1), pair[1])
	}
	if conditions != nil {
		statement += `, "where" := ['` + strings.Join(conditions, "', '") + "']"
	}
	return r.parseCSV(q, r.request(http.MethodPost, "/sql?format=csv", statement+")"), "time")
}

func (r shareReader) command(q shareQuery) shareValues {
	r.t.Helper()
	args := []string{
		"query", "calls", "--from", r.from, "--to", r.to, "-o", "csv",
		"--server", r.gateway.Client.URL(), "--token", r.token,
	}
	for _, pair := range q.parameters() {
		if key, excludes := strings.CutPrefix(pair[0], "not."); excludes {
			pair = [2]string{"tag", key + "!=" + pair[1]}
		}
		args = append(args, "--"+strings.TrimPrefix(pair[0], "group_"), pair[1])
	}
	return r.parseCSV(q, r.output(args), "start")
}

func (r shareReader) output(args []string) string {
	r.t.Helper()
	out, err := exec.CommandContext(r.t.Context(), nodetest.Binary(), args...).Output()
	if err != nil {
		r.t.Fatalf("%q: %v", args, err)
	}
	return string(out)
}

func (r shareReader) parseCSV(q shareQuery, text, timeColumn string) shareValues {
	r.t.Helper()
	records, err := csv.NewReader(strings.NewReader(text)).ReadAll()
	must(r.t, err)
	values := shareValues{}
	for _, record := range records[1:] {
		row := map[string]string{}
		for i, column := range records[0] {
			row[column] = record[i]
		}
		if row[q.agg] == "" {
			continue
		}
		start, err := time.Parse(time.RFC3339, cmp.Or(row[timeColumn], r.from))
		must(r.t, err)
		values[shareCell{row[q.by], q.startOf(start)}], err = strconv.ParseFloat(row[q.agg], 64)
		must(r.t, err)
	}
	return values
}

// promQL evaluates at the last millisecond of each window. Further steps in between must not change those values.
func (r shareReader) promQL(q shareQuery) shareValues {
	r.t.Helper()
	width := cmp.Or(q.window, q.until.Sub(q.from))
	step, offset := width/anyOf[time.Duration](r.Rand, 1, 1, 2, 3), anyOf(r.Rand, 0, time.Hour)
	selector, arguments := "calls", ""
	for _, pair := range q.parameters()[1:] {
		if key, excludes := strings.CutPrefix(pair[0], "not."); excludes {
			selector = fmt.Sprintf("%s{%s!=%q}", selector, key, pair[1])
		} else if pair[0] != "window" {
			arguments = fmt.Sprintf(`%s, "%s=%s"`, arguments, pair[0], pair[1])
		}
	}
	selector += fmt.Sprintf("[%dms]", width.Milliseconds())
	if offset > 0 {
		selector += " offset 1h"
	}
	stamp := func(end time.Time) string { return end.Add(offset - time.Millisecond).Format(time.RFC3339Nano) }
	var response struct {
		Data struct {
			Result []struct {
				Metric map[string]string
				Values [][2]json.Number
			}
		}
	}
	must(r.t, json.Unmarshal([]byte(r.request(http.MethodGet, "/api/v1/query_range"+parameters(
		"query", fmt.Sprintf("aggregate(%s, %q%s)", selector, q.agg, arguments),
		"start", stamp(q.from.Add(width)), "end", stamp(q.until), "step", fmt.Sprint(step.Seconds())), "")), &response))
	values := shareValues{}
	for _, series := range response.Data.Result {
		for _, point := range series.Values {
			seconds, _ := point[0].Float64()
			start := time.Unix(int64(seconds)+1, 0).Add(-offset - width)
			if start.Sub(q.from)%width == 0 {
				values[shareCell{series.Metric[q.by], q.startOf(start)}], _ = point[1].Float64()
			}
		}
	}
	return values
}
