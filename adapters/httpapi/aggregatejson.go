package httpapi

import (
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// errNotFinite reports a defect: JSON cannot represent the value.
var errNotFinite = fault.New(fault.Internal, "not_finite", "a value of the answer is not finite; this is a defect, please report it")

// textBytes estimates the size of answers with this many aggregations.
func textBytes(responses []aggregate.Result, aggregations int) int {
	const (
		cellBytes  = len(`{"start":"2006-01-02T15:04:05Z","end":"2006-01-02T15:04:05Z","aggregations":{}},`)
		valueBytes = len(`"count":12.123456789012345,`)
	)
	bytes := response.ShortBytes
	for i := range responses {
		bytes += responses[i].CellCount * (cellBytes + aggregations*valueBytes)
	}
	return bytes
}

// writeResponses appends the answers about several metrics.
func writeResponses(t *response.Text, responses []aggregate.Result, approximate bool) {
	t.Text = append(t.Text, `{"results":[`...)
	for i := range responses {
		if i > 0 {
			t.Text = append(t.Text, ',')
		}
		writeResponse(t, &responses[i], approximate)
	}
	t.Text = append(t.Text, "]}"...)
}

// writeResponse appends the answer to an aggregate question, in one of four shapes: with window or without, with
// group_by or without. To a client that asked for approximate quantiles it says by how much they are off.
func writeResponse(t *response.Text, a *aggregate.Result, approximate bool) {
	var heads *windowHeads
	t.Text = append(t.Text, `{"metric":`...)
	t.Text = response.AppendText(t.Text, a.Query.Metric().String())
	if !a.Query.Window().IsZero() {
		heads = headsOf(a)
		t.Text = append(t.Text, `,"window":`...)
		t.Text = response.AppendText(t.Text, a.Query.Window().String())
	}
	if approximate {
		t.Text = append(t.Text, `,"approximate":{"relative_error":0}`...)
	}
	t.Text = append(t.Text, ',')
	groups := a.Read()
	if len(a.Query.GroupBy()) == 0 {
		if groups.NextGroup() {
			writeGroup(t, groups, heads)
		}
		t.Text = append(t.Text, '}')
		return
	}
	t.Text = append(t.Text, `"groups":[`...)
	for some := false; groups.NextGroup() && t.GoOn(); some = true {
		if some {
			t.Text = append(t.Text, ',')
		}
		t.Text = append(t.Text, `{"tags":`...)
		t.Text = appendTags(t.Text, groups.Tags)
		t.Text = append(t.Text, ',')
		writeGroup(t, groups, heads)
		t.Text = append(t.Text, '}')
	}
	t.Text = append(t.Text, "]}"...)
}

// writeGroup appends the member that holds the values of the group that r is at; heads are nil without windows.
func writeGroup(t *response.Text, r *aggregate.ResultReader, heads *windowHeads) {
	if heads == nil {
		t.Text = append(t.Text, `"aggregations":`...)
		r.NextWindow()
		writeValues(t, r.Values)
		return
	}
	t.Text = append(t.Text, `"windows":[`...)
	for some := false; r.NextWindow() && t.GoOn(); some = true {
		if some {
			t.Text = append(t.Text, ',')
		}
		t.Text = heads.append(t.Text, r.Start, r.End)
		t.Text = append(t.Text, `,"aggregations":`...)
		writeValues(t, r.Values)
		t.Text = append(t.Text, '}')
	}
	t.Text = append(t.Text, ']')
}

func writeValues(t *response.Text, values []aggregate.Value) {
	b := append(t.Text, '{')
	for i := range values {
		v := &values[i]
		if i > 0 {
			b = append(b, ',')
		}
		b = append(b, '"')
		b = v.Aggregation.Append(b)
		b = append(b, `":`...)
		switch {
		case v.Null:
			b = append(b, "null"...)
		case v.Number-v.Number != 0:
			t.Err = errNotFinite
		case v.Aggregation == aggregate.Count:
			b = strconv.AppendUint(b, uint64(v.Number), 10)
		default:
			b = response.AppendNumber(b, v.Number)
		}
	}
	t.Text = append(b, '}')
}
