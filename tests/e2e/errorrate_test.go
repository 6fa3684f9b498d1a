package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/webshop"
)

// TestErrorRateOfEachKind asks for share as a new user does, and then does what the error prints, if there is one.
func TestErrorRateOfEachKind(t *testing.T) {
	t.Parallel()
	service := webshop.New(rand.New(rand.NewPCG(testseed.Get(t), 0)), time.Now(), 12*time.Minute)
	c := connect(t, start(t, t.TempDir(), service.Expose(t)))
	for _, kind := range webshop.Kinds { // Without samples, nothing speaks against the rule.
		if kind != webshop.Scraped {
			do(t, c, http.StatusCreated, http.MethodPut, "/rules/early_"+string(kind), errorRateRule(shareOf(kind)))
		}
	}
	service.Send(t, c)
	until := time.Now().Add(-time.Minute).Truncate(time.Minute)
	e := errorRates{t: t, client: c, service: service, from: until.Add(-5 * time.Minute), until: until}
	for _, kind := range webshop.Kinds {
		e.checkPromQL(kind)
		e.checkCommand(kind)
		e.saveRule(kind)
	}
	e.checkRules()
	// A stored expression does not keep its file from being changed.
	do(t, c, http.StatusOK, http.MethodPut, "/rules/early_"+string(webshop.OTLPSum),
		strings.Replace(errorRateRule(shareOf(webshop.OTLPSum)), "Errors", "Renamed", 1))
}

func shareOf(kind webshop.Kind) string {
	return fmt.Sprintf(`aggregate(%s[5m] offset 1m, "share", "where=status=~5..", "group_by=endpoint")`, kind)
}

// errorRateRule has a threshold between the share of the failing series and that of the failed requests.
func errorRateRule(rate string) string {
	return fmt.Sprintf("groups: [{name: g, interval: 1s, rules: [{alert: Errors, expr: '%s > 0.6'}]}]", rate)
}

type errorRates struct {
	t           *testing.T
	client      *node.Client
	service     *webshop.Service
	from, until time.Time
}

func (e *errorRates) compare(how string, got map[string]float64) {
	e.t.Helper()
	failed := e.service.Count(e.from, e.until, webshop.CartFailed)
	want := map[string]float64{
		"cart":   failed / (failed + e.service.Count(e.from, e.until, webshop.CartOK)),
		"search": 0,
	}
	if !cmp.Equal(got, want, cmpopts.EquateApprox(1e-12, 0)) {
		e.t.Errorf("%s gives %v, want %v", how, got, want)
	}
}

// printedQuery returns the end of a message, from its PromQL on.
func (e *errorRates) printedQuery(message string) string {
	e.t.Helper()
	i := strings.Index(message, "(aggregate(")
	if i < 0 {
		e.t.Fatalf("the error has no query: %s", message)
	}
	return message[i:]
}

func (e *errorRates) checkPromQL(kind webshop.Kind) {
	e.t.Helper()
	query := shareOf(kind)
	if kind != webshop.Events {
		var failure struct{ Code, Error string }
		r := do(e.t, e.client, http.StatusBadRequest, http.MethodGet, "/api/v1/query?query="+url.QueryEscape(query), "")
		if err := json.Unmarshal([]byte(r.Body), &failure); err != nil || failure.Code != "share_of_counter" {
			e.t.Fatalf("%s: %s, %v", query, r.Body, err)
		}
		query = e.printedQuery(failure.Error)
	}
	found, err := e.client.PromQL(e.t.Context(), query, e.until.Add(time.Minute-time.Millisecond))
	if err != nil {
		e.t.Fatal(err)
	}
	got := map[string]float64{}
	for _, series := range found {
		got[series.Metric["endpoint"]], _ = series.Number()
	}
	e.compare(query, got)
}

func (e *errorRates) checkCommand(kind webshop.Kind) {
	e.t.Helper()
	const layout = "2006-01-02T15:04:05.000Z07:00"
	line := fmt.Sprintf("raftmetrics query %s --agg share --where 'status=~5..' --by endpoint --from %s --to %s",
		kind, e.from.Format(layout), e.until.Add(-time.Millisecond).Format(layout))
	out := runAsAdvised(e.t, e.client, line)
	got := map[string]float64{}
	for _, row := range strings.Split(out, "\n")[1:] {
		endpoint, value, _ := strings.Cut(row, ",")
		got[endpoint], _ = strconv.ParseFloat(value, 64)
	}
	e.compare(line, got)
}

// runAsAdvised runs a command line, and then the command that its error prints, if it fails. It returns the CSV.
func runAsAdvised(t *testing.T, c *node.Client, line string) string {
	t.Helper()
	run := func(line string) (string, error) {
		cmd := exec.CommandContext(t.Context(), "/bin/sh", "-c", `raftmetrics() { "$BINARY" "$@"; }; `+line+" -o csv")
		binary, _ := filepath.Abs(nodetest.Binary())
		cmd.Env = []string{"BINARY=" + binary, "RAFTMETRICS_SERVER=" + c.URL(), "AUTH_TOKEN=" + node.Token}
		out, err := cmd.CombinedOutput()
		return strings.TrimSpace(string(out)), err
	}
	out, err := run(line)
	if _, advice, isAdvised := strings.Cut(out, "\n  "); err != nil && isAdvised {
		line, _, _ = strings.Cut(advice, "\n")
		out, err = run(line)
	}
	if err != nil {
		t.Fatalf("%s: %v: %s", line, err, out)
	}
	return out
}

// TestAdvisedErrorRateCoversTheSameDays has 1,000 requests an hour, of which 10 fail on 1 May, 20 on the next day, and
// so on. The counters are read at half past each hour, and begin at 0.
func TestAdvisedErrorRateCoversTheSameDays(t *testing.T) {
	t.Parallel()
	c := connect(t, start(t, t.TempDir(), "SHARDS=1"))
	first := time.Date(2025, time.April, 30, 23, 30, 0, 0, time.UTC)
	var lines []string
	for hour, failed := 0, 0; hour <= 4*24; hour++ {
		at := first.Add(time.Duration(hour) * time.Hour)
		if hour > 0 {
			failed += 10 * at.Day()
		}
		lines = append(lines, fmt.Sprintf("requests,status=500 value=%d %d", failed, at.Unix()),
			fmt.Sprintf("requests,status=200 value=%d %d", 1000*hour-failed, at.Unix()))
	}
	do(t, c, http.StatusNoContent, http.MethodPost, "/write?precision=s", strings.Join(lines, "\n"))
	f := func(flags string, want ...string) {
		t.Helper()
		out := runAsAdvised(t, c, "raftmetrics query requests --agg share --where status=500 "+flags)
		if _, got, _ := strings.Cut(out, "\n"); got != strings.Join(want, "\n") {
			t.Errorf("the advice for %q gives\n%s\nwant %q", flags, out, want)
		}
	}
	f("", "0.025")
	f("--to 2025-05-02", "0.015")
	f("--from 2025-05-02 --to 2025-05-03", "0.025")
	f("--from 2025-05-03", "0.035")
	f("--window 1mo --from 2025-05-01", "0.025")
	f("--window 1d --from 2025-05-02 --to 2025-05-03", "2025-05-02T23:59:59.999Z,0.02", "2025-05-03T23:59:59.999Z,0.03")
	f("--window 1d --to 2025-05-02", "2025-05-01T23:59:59.999Z,0.01", "2025-05-02T23:59:59.999Z,0.02")
}

func (e *errorRates) saveRule(kind webshop.Kind) {
	e.t.Helper()
	path, rate := "/rules/"+string(kind), shareOf(kind)
	if kind != webshop.Events {
		var failure struct{ Error struct{ Message string } }
		r := do(e.t, e.client, http.StatusBadRequest, http.MethodPut, path, errorRateRule(rate))
		if err := json.Unmarshal([]byte(r.Body), &failure); err != nil {
			e.t.Fatal(err)
		}
		rate = e.printedQuery(failure.Error.Message)
	}
	do(e.t, e.client, http.StatusCreated, http.MethodPut, path, errorRateRule(rate))
}

// checkRules waits for each saved rule to fire for the cart. Of those that were saved before their samples, the ones
// with a type fail, and the others do not.
func (e *errorRates) checkRules() {
	e.t.Helper()
	want := map[string]string{
		"api/early_" + string(webshop.OTLPSum): "fails", "api/early_" + string(webshop.OTLPDeltas): "fails",
		"api/early_" + string(webshop.Telegraf): "", "api/early_" + string(webshop.RemoteWrite): "",
		"api/early_" + string(webshop.Events): "cart",
	}
	for _, kind := range webshop.Kinds {
		want["api/"+string(kind)] = "cart"
	}
	err := fleet.Await(e.t.Context(), time.Minute, func(ctx context.Context) error {
		got, err := ruleOutcomes(ctx, e.client)
		if diff := cmp.Diff(want, got); err == nil && diff != "" {
			return fmt.Errorf("rules (-want +got):\n%s", diff)
		}
		return err
	})
	if err != nil {
		e.t.Error(err)
	}
}

// ruleOutcomes returns the endpoints for which the rules of each file fire, or "fails" if they name the quotient.
func ruleOutcomes(ctx context.Context, c *node.Client) (map[string]string, error) {
	var response struct {
		Data struct {
			Groups []struct {
				File  string
				Rules []struct {
					LastError string
					Alerts    []struct{ Labels struct{ Endpoint string } }
				}
			}
		}
	}
	err := c.Get(ctx, "/api/v1/rules", &response, "rule_name[]", "Errors")
	outcomes := map[string]string{}
	for _, g := range response.Data.Groups {
		outcome := g.Rules[0].LastError
		if strings.Contains(outcome, `"increase"`) {
			outcome = "fails"
		}
		outcomes[g.File] = outcome
		for _, alert := range g.Rules[0].Alerts {
			outcomes[g.File] = strings.TrimSpace(outcomes[g.File] + " " + alert.Labels.Endpoint)
		}
	}
	return outcomes, err
}
