package aggregate

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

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
// DeclaredCounter, HasDeltas or GrowsLikeCounter.
func (req *Request) ShareOfCounterError(evidence CounterEvidence) error {
	share, plain, mistake := ShareOfSum, Sum, "add up its running totals"
	if req.SharesSeries() {
		share, plain, mistake = ShareOfCount, Count, "count its samples, and not what they count"
	}
	if req.hasShareByTag() {
		share = Share
	}
	finding, advice := "is a counter", "divide its increases in PromQL"
	if evidence == HasDeltas {
		finding = "has deltas"
	}
	if evidence == GrowsLikeCounter {
		finding = "grows like a counter"
		advice += fmt.Sprintf(", or if it is no counter, write %q there for %q", plain, Increase)
	}
	query := req.quotientOfIncreases()
	return fault.Newf(fault.Invalid, CodeShareOfCounter, "%s %s, so %s would %s; %s: %s",
		req.Query.metric, finding, share, mistake, advice, fault.Shorten(query)).WithDetail(DetailQuery, query)
}

// quotientOfIncreases returns the share in PromQL. As in Share, a group without a series in the part has 0, and a
// whole that has not grown has no value. The increase of deltas is their sum.
func (req *Request) quotientOfIncreases() string {
	part := req.increaseCall(req.conditionTexts())
	if !req.hasShareByTag() {
		return fmt.Sprintf("%[1]s / on () group_left () (sum(%[1]s) > 0)", part)
	}
	return fmt.Sprintf("(%s or 0 * %[2]s) / (%[2]s > 0)", part, req.increaseCall(nil))
}

func (req *Request) increaseCall(conditions []string) string {
	selector := metric.Selector{Metric: req.Query.metric, Matchers: req.Selection}
	arguments := []string{selector.ShortString() + req.rangeText(), strconv.Quote(Increase.String())}
	if len(req.Query.groupBy) > 0 {
		arguments = append(arguments, strconv.Quote("group_by="+strings.Join(req.Query.groupBy, ",")))
	}
	for _, condition := range conditions {
		arguments = append(arguments, strconv.Quote("where="+condition))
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

type rangeUnit struct {
	suffix  string
	seconds int64
}

var rangeUnits = []rangeUnit{{"d", 86400}, {"h", 3600}, {"m", 60}, {"s", 1}}

// rangeText returns the range of PromQL that is as long as a window of the request, or else as its range. Without
// either it returns the usual range of an alert.
func (req *Request) rangeText() string {
	if req.PromQLRange != "" {
		return req.PromQLRange
	}
	const secondsDefault = int64(5 * time.Minute / time.Second)
	micros := req.Query.window.Width()
	if micros == 0 && !req.beginsWithSamples() {
		to := req.Query.span.To()
		if to == metric.TimestampMax {
			to = req.Now
		}
		micros = int64(to - req.Query.span.From())
	}
	seconds := secondsDefault
	if micros > 0 {
		seconds = (micros + microsPerSecond - 1) / microsPerSecond
	}
	unit := rangeUnits[slices.IndexFunc(rangeUnits, func(u rangeUnit) bool { return seconds%u.seconds == 0 })]
	return fmt.Sprintf("[%d%s]", seconds/unit.seconds, unit.suffix)
}
