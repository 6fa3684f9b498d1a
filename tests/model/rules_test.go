package model

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
)

var (
	// slowExpr computes until it times out, in little memory.
	slowExpr = strings.Repeat(`max_over_time(stddev_over_time(vector(time())[2h:1s])[2h:1s]) + `, 80) + "0"
	// failingExpr has two series where one is allowed.
	failingExpr = `vector(1) + on () (vector(1) or label_replace(vector(1), "a", "b", "", ""))`
)

// ruleFile is a file with one group, which records the file's version and alerts on each level above 0.
type ruleFile struct {
	present bool
	version int
	report  oracle.Kind // a metric whose whole history a further rule reads, or ""
	bad     string      // the expression of a further rule that is a fault, or ""
}

func (w *world) presentRules() (files []int) {
	for i, f := range w.rules {
		if f.present {
			files = append(files, i)
		}
	}
	return files
}

func (w *world) putRules(i int) error {
	f := &w.rules[i]
	f.present = true
	w.notef("file %d version %d %s", i, f.version, f.report)
	return w.change(local, func(ctx context.Context, c *node.Client) error {
		text := fmt.Sprintf(`groups:
- name: group%d
  interval: 3s
  labels: {file: "%[1]d"}
  rules:
  - {record: "file:version", expr: "vector(%d)"}
  - {alert: High, expr: "last_over_time(level[3h]) > 0"}
`, i, f.version)
		if f.report != "" {
			text += fmt.Sprintf("  - {record: 'file:report', expr: 'sum(count_over_time(%s[12d]))'}\n", f.report)
		}
		if f.bad != "" {
			text += fmt.Sprintf("  - {record: 'file:bad', expr: '%s'}\n", f.bad)
		}
		return call(http.MethodPut, fmt.Sprint("/rules/file", i), text, "Content-Type", "application/yaml")(ctx, c)
	})
}

// setRules adds or changes a file.
func (w *world) setRules() error {
	i := w.rand.IntN(len(w.rules))
	w.rules[i].version++
	w.rules[i].report = pick(w, "", pick(w, allKinds...))
	return w.putRules(i)
}

func (w *world) removeRules() error {
	if len(w.presentRules()) == 0 {
		return errSkip
	}
	i := pick(w, w.presentRules()...)
	w.notef("file %d", i)
	w.rules[i].present = false
	w.rules[i].bad = ""
	for _, a := range w.alerts {
		a.interrupted[i] = true
	}
	err := w.change(local, call(http.MethodDelete, fmt.Sprint("/rules/file", i), ""))
	if hasStatus(err, http.StatusNotFound) { // An earlier attempt may have removed it.
		return nil
	}
	return err
}

// restoreRules sets a removed file again, as it was.
func (w *world) restoreRules() error {
	for i, f := range w.rules {
		if !f.present && f.version > 0 {
			return w.putRules(i)
		}
	}
	return errSkip
}

func (w *world) removeBadRules() error {
	for i, f := range w.rules {
		if f.bad != "" {
			w.rules[i].bad = ""
			return w.putRules(i)
		}
	}
	return nil
}

// writeConfig writes the files of Prometheus and Alertmanager, both different for each version.
func (w *world) writeConfig() {
	w.writeFile("prometheus.yml", fmt.Sprintf(`scrape_configs:
- job_name: inbox
  scrape_interval: 3s
  static_configs: [{targets: [%q], labels: {config: "%d"}}]
`, strings.TrimPrefix(w.inbox.url, "http://"), w.config)+w.remoteWrite())
	w.writeFile("alertmanager.yml", fmt.Sprintf(`route:
  {receiver: inbox, group_by: [alertname, file], group_wait: 1s, group_interval: 3s, repeat_interval: %dh}
receivers: [{name: inbox, webhook_configs: [{url: %q}]}]
`, 4+w.config%2, w.inbox.url+"/routing"))
}

// reload changes the files, and tells one node. The others must notice by themselves.
func (w *world) reload() error {
	w.config++
	w.writeConfig()
	return w.change(local, call(http.MethodPost, "/-/reload", ""))
}

// checkMonitoring expects new results of the current rules and targets, and the notifications that are due.
func (w *world) checkMonitoring() error {
	var wanted []string
	fresh := func(selector string, value int) {
		wanted = append(wanted, fmt.Sprintf("%s == %d and timestamp(%[1]s) >= %[3]d", selector, value, w.now().Unix()))
	}
	for _, i := range w.presentRules() {
		fresh(fmt.Sprintf(`file:version{file="%d"}`, i), w.rules[i].version)
	}
	if w.has("scrape") {
		fresh(fmt.Sprintf(`scraped{config="%d"}`, w.config), 1)
	}
	if wanted == nil || w.mayRejectWrites() {
		return errSkip
	}
	for _, expr := range wanted {
		// A slow group falls behind by a minute.
		if err := w.await(time.Minute, func(ctx context.Context, c *node.Client) error {
			result, err := c.PromQL(ctx, expr, w.now())
			if err == nil && len(result) == 0 {
				return fmt.Errorf("%w no result of %s", errNotYet, expr)
			}
			return err
		}); err != nil {
			return err
		}
	}
	if err := w.awaitNotifications(); err != nil {
		return err
	}
	return w.checkHistory()
}
