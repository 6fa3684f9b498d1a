package month

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/promql/parser"
)

// panelSteps is about the width of a panel in pixels. It gives a week the step of ten minutes.
const panelSteps = 1008

// grafanaPanel is a dashboard of Grafana, one of its rows, or a panel.
type grafanaPanel struct {
	Panels, Rows []grafanaPanel
	Targets      []grafanaTarget
}

type grafanaTarget struct {
	Expr, LegendFormat string
	Instant            bool
}

func (p grafanaPanel) allTargets() []grafanaTarget {
	all := p.Targets
	for _, inner := range append(p.Panels, p.Rows...) {
		all = append(all, inner.allTargets()...)
	}
	return all
}

var (
	singleVariable = regexp.MustCompile(`(\w+)\s*=\s*"\$\{?\w+\}?"`)
	multiVariable  = regexp.MustCompile(`=~\s*"\$\{?\w+\}?"`)
	legendLabel    = regexp.MustCompile(`\{\{\s*(\w+)\s*\}\}`)
)

// FromDashboards returns the distinct queries of Grafana's dashboard files over a span, and data that they select. Each
// query is named after its file and its position there.
func FromDashboards(seed uint64, span time.Duration, files []string) (*Data, []Query, error) {
	d := newData(seed, span, End)
	step := max(scrapeInterval, (span / panelSteps).Truncate(time.Second))
	var queries []Query
	metrics, seen := schema{}, map[string]bool{}
	for _, file := range files {
		var dashboard grafanaPanel
		text, err := os.ReadFile(file)
		if err == nil {
			err = json.Unmarshal(text, &dashboard)
		}
		if err != nil {
			return nil, nil, fmt.Errorf("read %s: %w", file, err)
		}
		for i, target := range dashboard.allTargets() {
			if target.Expr == "" {
				continue
			}
			name := fmt.Sprintf("%s-%d", strings.TrimSuffix(filepath.Base(file), ".json"), i+1)
			expr, err := parser.NewParser(parser.Options{}).ParseExpr(interpolate(target.Expr, span, step))
			if err != nil {
				return nil, nil, fmt.Errorf("%s: %w", name, err)
			}
			metrics.learn(expr, target.legendLabels())
			q := d.promQL(name, expr.String(), step)
			if target.Instant {
				q = d.promQL(name, expr.String(), 0)
			}
			q.OfDashboard = true
			if !seen[q.Path] {
				seen[q.Path] = true
				queries = append(queries, q)
			}
		}
	}
	metrics.addSeries(d)
	return d, queries, nil
}

// interpolate replaces variables as Grafana does. It chooses all values where a matcher allows that, or else the first.
func interpolate(expr string, span, step time.Duration) string {
	expr = singleVariable.ReplaceAllString(expr, `${1}="${1}-0"`)
	expr = multiVariable.ReplaceAllString(expr, `=~".+"`)
	return strings.NewReplacer(
		"$__rate_interval", model.Duration(max(step+scrapeInterval, 4*scrapeInterval)).String(),
		"$__interval", model.Duration(step).String(),
		"$__range", model.Duration(span).String(),
	).Replace(expr)
}

func (t grafanaTarget) legendLabels() (names []string) {
	for _, found := range legendLabel.FindAllStringSubmatch(t.LegendFormat, -1) {
		names = append(names, found[1])
	}
	return names
}
