package aggregate

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// CodeShareOfCounter is the code of the errors of Request.ShareOfCounterError.
	CodeShareOfCounter = "share_of_counter"
	// DetailQuery is their detail with the PromQL that gives the share.
	DetailQuery = "query"
)

// CounterEvidence is what is known of whether the samples of a metric are single events.
type CounterEvidence uint8

// The kinds of evidence.
const (
	NoEvidence CounterEvidence = iota
	NotCounter                 // by its type, or by its samples
	DeclaredCounter
	HasDeltas
	GrowsLikeCounter
)

// SharesSeries reports whether the request divides the number of samples of some series by that of others. For counters
// and deltas that is the share of the series, whatever they count.
func (req *Request) SharesSeries() bool { return req.hasShareByTag() || req.Has(ShareOfCount) }

func (req *Request) hasShareByTag() bool { return req.Has(Share) && len(req.Conditions) > 0 }

// Whole returns the matchers of the series by whose samples the shares of the request divide.
func (req *Request) Whole() metric.Matchers {
	if req.Has(Share) {
		return req.Selection
	}
	return req.Query.matchers
}

// ShareOfCounterError returns the error for a request that SharesSeries or has ShareOfSum, given the evidence
// DeclaredCounter, HasDeltas or GrowsLikeCounter. Its advice covers the windows of the request's result.
func (req *Request) ShareOfCounterError(evidence CounterEvidence, result *Result) error {
	share, plain, mistake := ShareOfSum, Sum, "add up its running totals"
	if req.SharesSeries() {
		share, plain, mistake = ShareOfCount, Count, "count its samples, and not what they count"
	}
	if req.hasShareByTag() {
		share = Share
	}
	finding, alternative := "is a counter", ""
	if evidence == HasDeltas {
		finding = "has deltas"
	}
	if evidence == GrowsLikeCounter {
		finding = "grows like a counter"
		alternative = fmt.Sprintf(", or if it is no counter, write %q there for %q", plain, Increase)
	}
	problem := fmt.Sprintf("%s %s, so %s would %s", req.Query.metric, finding, share, mistake)
	times, fitsPromQL := promQLTimesOf(req, result)
	if !fitsPromQL {
		quotient := "for all groups, and divide each by their total"
		if req.hasShareByTag() {
			quotient = "with and without the condition, and divide the first by the second"
		}
		return fault.Newf(fault.Invalid, CodeShareOfCounter, "%s; request the aggregation %q %s%s",
			problem, Increase, quotient, alternative)
	}
	query := req.quotientOfIncreases(times.rangeText)
	err := fault.Newf(fault.Invalid, CodeShareOfCounter, "%s; divide its increases in PromQL%s: %s",
		problem, alternative, times.instruction(fault.Shorten(query))).WithDetail(DetailQuery, query)
	for _, p := range times.parameters {
		err = err.WithDetail(p.name, p.value)
	}
	return err
}

// quotientOfIncreases returns the share in PromQL. As in Share, a group without a series in the part has 0, and a
// whole that has not grown has no value. The increase of deltas is their sum.
func (req *Request) quotientOfIncreases(rangeText string) string {
	part := req.increaseCall(rangeText, req.conditionTexts())
	if !req.hasShareByTag() {
		if slices.ContainsFunc(req.PromQLArguments, func(a string) bool { return strings.HasPrefix(a, "grace=") }) {
			return fmt.Sprintf("%[1]s / on (%[2]s) group_left () (sum by (%[2]s) (%[1]s) > 0)", part, PeriodLabel)
		}
		return fmt.Sprintf("%[1]s / on () group_left () (sum(%[1]s) > 0)", part)
	}
	return fmt.Sprintf("(%s or 0 * %[2]s) / (%[2]s > 0)", part, req.increaseCall(rangeText, nil))
}

func (req *Request) increaseCall(rangeText string, conditions []string) string {
	selector := metric.Selector{Metric: req.Query.metric, Matchers: req.Selection}
	arguments := []string{selector.ShortString() + rangeText, strconv.Quote(Increase.String())}
	if len(req.Query.groupBy) > 0 {
		arguments = append(arguments, strconv.Quote("group_by="+strings.Join(req.Query.groupBy, ",")))
	}
	for _, condition := range conditions {
		arguments = append(arguments, strconv.Quote("where="+condition))
	}
	for _, argument := range req.PromQLArguments {
		arguments = append(arguments, strconv.Quote(argument))
	}
	return "aggregate(" + strings.Join(arguments, ", ") + ")"
}

var conditionOperators = map[metric.MatcherOp]string{
	metric.MatchAnyOf: "=", metric.MatchNoneOf: "!=", metric.MatchPattern: "=~", metric.MatchNotPattern: "!~",
}

// conditionTexts returns the values of the parameter where.
func (req *Request) conditionTexts() (texts []string) {
	for _, m := range req.Conditions {
		for _, value := range m.Values {
			texts = append(texts, m.Key+conditionOperators[m.Op]+value)
		}
	}
	if where := req.Query.where; !where.IsZero() {
		texts = append(texts, "value"+where.op.String()+strconv.FormatFloat(where.value, 'g', -1, 64))
	}
	return texts
}
