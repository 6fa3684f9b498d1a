package month

import (
	"encoding/json"
	"fmt"
	"math"
	"strconv"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// Result has the values of a response by series, or by group and column, and time.
type Result map[string]float64

func keyOf(name string, unixSeconds int64) string {
	return name + " at " + strconv.FormatInt(unixSeconds, 10)
}

// Tolerance is how far a result may be from the expected one.
type Tolerance struct {
	Relative float64 // the error of a value
	Outliers float64 // the share of values that may be further off, missing or unexpected
}

var (
	// Exact allows only for sums that are added in another order.
	Exact = Tolerance{Relative: 1e-9}
	// Similar is for VictoriaMetrics, whose rate and increase differ from Prometheus' by design. It shows that the same
	// work was done.
	Similar = Tolerance{Relative: 0.1, Outliers: 0.25}
	// Rough replaces Similar for arbitrary dashboards, where a difference of two rates magnifies the deviation.
	Rough = Tolerance{Relative: 1, Outliers: 0.25}
)

// Compare returns an error unless r is within the tolerance of want.
func (r Result) Compare(want Result, tolerance Tolerance) error {
	outliers, example := 0, ""
	for key, expected := range want {
		got, found := r[key]
		near := math.Abs(got-expected) <= tolerance.Relative*math.Abs(expected)
		switch {
		case !found:
			outliers, example = outliers+1, key+" is missing"
		case !near && got != expected && !(math.IsNaN(got) && math.IsNaN(expected)):
			outliers, example = outliers+1, fmt.Sprintf("%s is %v, want %v", key, got, expected)
		}
	}
	for key := range r {
		if _, found := want[key]; !found {
			outliers, example = outliers+1, key+" is unexpected"
		}
	}
	if float64(outliers) > tolerance.Outliers*float64(len(want)) {
		return fmt.Errorf("%d of %d values differ: %s", outliers, len(want), example)
	}
	return nil
}

// parsePromQL reads the response to an instant or range query.
func parsePromQL(body string) (Result, error) {
	var response struct {
		Data struct{ Result []node.PromSeries }
	}
	if err := json.Unmarshal([]byte(body), &response); err != nil {
		return nil, err
	}
	result := Result{}
	for _, s := range response.Data.Result {
		name, points := labels.FromMap(s.Metric).String(), s.Values
		if points == nil {
			points = [][2]any{s.Value}
		}
		for _, p := range points {
			at, _ := p[0].(float64)
			text, _ := p[1].(string)
			value, err := strconv.ParseFloat(text, 64)
			if err != nil {
				return nil, err
			}
			result[keyOf(name, int64(at))] = value
		}
	}
	return result, nil
}
