package prometheus

import (
	"net/http"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
)

// The JSON form of promql.Analysis.
type (
	analysisResponseJSON struct {
		Status string       `json:"status"`
		Data   analysisJSON `json:"data"`
	}
	analysisJSON struct {
		Type           string          `json:"type"`
		Operator       string          `json:"operator,omitempty"`
		Filters        bool            `json:"filters"`
		Comparison     *comparisonJSON `json:"comparison,omitempty"`
		Range          float64         `json:"range,omitempty"`        // seconds
		ChangeRanges   []float64       `json:"changeRanges,omitempty"` // seconds
		TotalRanges    []float64       `json:"totalRanges,omitempty"`  // seconds
		UsesStartOrEnd bool            `json:"usesStartOrEnd,omitempty"`
		Sorts          bool            `json:"sorts,omitempty"`
		Unit           unitJSON        `json:"unit,omitzero"`
		Whole          float64         `json:"whole,omitempty"`
		Monotonic      monotonicJSON   `json:"monotonic,omitzero"`
	}
	monotonicJSON struct {
		Above         bool `json:"above,omitempty"`
		AboveNegative bool `json:"aboveNegative,omitempty"`
		Below         bool `json:"below,omitempty"`
	}
	unitJSON struct {
		Metrics    []string `json:"metrics,omitempty"`
		Timestamp  bool     `json:"timestamp,omitempty"`
		PerSecond  bool     `json:"perSecond,omitempty"`
		Difference bool     `json:"difference,omitempty"`
	}
	comparisonJSON struct {
		Expression string  `json:"expr"`
		Operator   string  `json:"operator"`
		Threshold  float64 `json:"threshold"`
	}
)

// analyze serves what a chart or a rule editor needs to know about an expression.
func (a *API) analyze(x *response.Exchange, r *http.Request, _ map[string]string) error {
	text, err := a.expressionToParse(x, r)
	if err != nil {
		return err
	}
	found, err := a.promql.Analyze(text)
	if err != nil {
		return err
	}
	return x.SendValue(r, http.StatusOK, analysisResponseJSON{Status: "success", Data: analysisJSON{
		Type: found.Type, Operator: found.Operator, Filters: found.Filters,
		Comparison: (*comparisonJSON)(found.Comparison), Range: found.Range.Seconds(),
		ChangeRanges: inSeconds(found.ChangeRanges), TotalRanges: inSeconds(found.TotalRanges),
		UsesStartOrEnd: found.UsesStartOrEnd, Sorts: found.Sorts, Unit: unitJSON(found.Unit), Whole: found.Whole,
		Monotonic: monotonicJSON(found.Monotonic),
	}})
}

func inSeconds(ranges []time.Duration) []float64 {
	lengths := make([]float64, len(ranges))
	for i, length := range ranges {
		lengths[i] = length.Seconds()
	}
	return lengths
}
