package grafana

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
)

// level is what the color of a threshold means, in ascending severity.
type level int

const (
	levelNone level = iota
	levelOK
	levelWarning
	levelCritical
)

var levelNames = []string{"none", "ok", "warning", "critical"}

// levelOf classifies a color by its name or hue: green is ok, yellow and orange warn, and red is critical.
func levelOf(color string) level {
	color = strings.ToLower(strings.ReplaceAll(color, " ", ""))
	named := map[string]level{"green": levelOK, "yellow": levelWarning, "orange": levelWarning, "red": levelCritical}
	if l, ok := named[color[strings.LastIndex(color, "-")+1:]]; ok { // as in semi-dark-red
		return l
	}
	for _, format := range []string{"#%2x%2x%2x", "#%1x%1x%1x", "rgb(%d,%d,%d", "rgba(%d,%d,%d"} {
		var r, g, b int
		if _, err := fmt.Sscanf(color, format, &r, &g, &b); err == nil {
			return levelOfRGB(float64(r), float64(g), float64(b))
		}
	}
	return levelNone
}

func levelOfRGB(r, g, b float64) level {
	isGrey := min(r, g, b) >= 0.8*max(r, g, b)
	hueDegrees := math.Atan2(math.Sqrt(3)*(g-b), 2*r-g-b) * 180 / math.Pi
	switch {
	case isGrey || hueDegrees < -25 || hueDegrees > 170:
		return levelNone
	case hueDegrees < 15:
		return levelCritical
	case hueDegrees < 70:
		return levelWarning
	}
	return levelOK
}

// step gives a level to the values from a number on. The first step begins at -Inf.
type step struct {
	from  float64
	level level
}

// stepsMax bounds the work for the thresholds of older panels, which have two or three.
const stepsMax = 100

// encodeSteps returns the console's parameter thresholds. A single color is decoration, and gives "".
func encodeSteps(steps []step) string {
	slices.SortStableFunc(steps, func(a, b step) int { return cmp.Compare(a.from, b.from) })
	var parts []string
	var previous level
	for i, s := range steps {
		switch {
		case i+1 < len(steps) && steps[i+1].from == s.from:
			continue
		case len(parts) == 0:
			parts = append(parts, levelNames[s.level])
		case s.level != previous:
			parts = append(parts, formatNumber(s.from)+":"+levelNames[s.level])
		}
		previous = s.level
	}
	if len(parts) < 2 {
		return ""
	}
	return strings.Join(parts, ",")
}

const thresholdsDiffer = "its thresholds are dropped, because they differ between queries"

// setThresholds converts the thresholds of the queries that display them. Nearly every panel has Grafana's default,
// red from 80, without displaying it. Those of a chart apply to its first unit, so the queries of a stat or table get
// their own unless they agree in both.
func (p *panel) setThresholds(isDisplayed func(*query) bool) {
	thresholdsOf := func(q *query) string {
		if !isDisplayed(q) {
			return ""
		}
		steps, areFixed := q.steps()
		if !areFixed && encodeSteps(steps) != "" {
			p.note("its thresholds are dropped, because they are percentages of the data's range")
			return ""
		}
		return encodeSteps(steps)
	}
	thresholds, agree := p.agreed(thresholdsOf)
	_, hasOneUnit := p.agreed(func(q *query) string { return q.field["unit"].text() })
	switch {
	case p.parameters.Has("view") && !(agree && hasOneUnit):
		for _, q := range p.queries {
			setIfAny(q.parameters, "levels", thresholdsOf(q))
		}
	case agree:
		setIfAny(p.parameters, "thresholds", thresholds)
	default:
		p.note(thresholdsDiffer)
	}
}

func (q *query) isColoredByValue() bool {
	return cmp.Or(q.field["color"].get("mode").text(), "thresholds") == "thresholds"
}

// steps returns the thresholds of a query, and reports whether their numbers are independent of the data.
func (q *query) steps() (steps []step, areFixed bool) {
	thresholds := q.field["thresholds"]
	for i, s := range thresholds.get("steps").or(thresholds).items() {
		from, ok := s.get("value").number()
		if i == 0 || !ok {
			from = math.Inf(-1)
		}
		steps = append(steps, step{from: from, level: levelOf(s.get("color").text())})
	}
	if thresholds.get("mode").text() != "percentage" {
		return steps, true
	}
	ends := map[string][]any{"percent": {0.0, 100.0}, "percentunit": {0.0, 1.0}}[q.field["unit"].text()]
	low, hasLow := q.field["min"].or(value{ends}.at(0)).number()
	high, hasHigh := q.field["max"].or(value{ends}.at(1)).number()
	if !hasLow || !hasHigh || low >= high {
		return steps, false
	}
	for i := range steps {
		steps[i].from = low + steps[i].from*(high-low)/100
	}
	return steps, true
}
