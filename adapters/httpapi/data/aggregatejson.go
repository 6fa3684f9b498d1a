package data

import (
	"strconv"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// errNotFinite reports a bug: a result has a value that JSON cannot represent.
var errNotFinite = fault.New(fault.Internal, "not_finite",
	"a value of the result is not finite; this is a bug, please report it")

// estimateBytes estimates the encoded size of results with the given number of aggregations.
func estimateBytes(results []aggregate.Result, aggregations int) int {
	const (
		cellBytes  = len(`{"start":"2006-01-02T15:04:05Z","end":"2006-01-02T15:04:05Z","aggregations":{}},`)
		valueBytes = len(`"count":12.123456789012345,`)
	)
	bytes := response.ShortBytes
	for i := range results {
		bytes += results[i].CellCount * (cellBytes + aggregations*valueBytes)
	}
	return bytes
}

// resultOptions select the optional fields of a result.
type resultOptions struct {
	zone *calendar.Zone // the start of each window in this zone, unless nil
}

// writeResults appends the results for several metrics.
func writeResults(t *response.Encoder, results []aggregate.Result, o resultOptions) {
	t.Buf = append(t.Buf, `{"results":[`...)
	for i := range results {
		if i > 0 {
			t.Buf = append(t.Buf, ',')
		}
		writeResult(t, &results[i], o)
	}
	t.Buf = append(t.Buf, "]}"...)
}

// writeResult appends the result of an aggregate query in one of four shapes: with or without window, and with or
// without group_by.
func writeResult(t *response.Encoder, a *aggregate.Result, o resultOptions) {
	var heads *windowHeads
	t.Buf = append(t.Buf, `{"metric":`...)
	t.Buf = response.AppendText(t.Buf, a.Query.Metric().String())
	if !a.Query.Window().IsZero() {
		heads = headsOf(a)
		t.Buf = append(t.Buf, `,"window":`...)
		t.Buf = response.AppendText(t.Buf, a.Query.Window().String())
	}
	if a.Truncated {
		t.Buf = append(t.Buf, `,"truncated":true`...)
	}
	if a.HeldShare != nil {
		t.Buf = response.AppendNumber(append(t.Buf, `,"held_share":`...), *a.HeldShare)
	}
	if len(a.Warnings) > 0 {
		t.Buf = append(t.Buf, `,"warnings":[`...)
		for i, warning := range a.Warnings {
			if i > 0 {
				t.Buf = append(t.Buf, ',')
			}
			t.Buf = response.AppendText(t.Buf, warning)
		}
		t.Buf = append(t.Buf, ']')
	}
	t.Buf = append(t.Buf, ',')
	groups := a.Read()
	if len(a.Query.GroupBy()) == 0 {
		if groups.NextGroup() {
			writeGroup(t, groups, heads, o.zone)
		}
		t.Buf = append(t.Buf, '}')
		return
	}
	t.Buf = append(t.Buf, `"groups":[`...)
	for some := false; groups.NextGroup() && t.FlushIfFull(); some = true {
		if some {
			t.Buf = append(t.Buf, ',')
		}
		t.Buf = append(t.Buf, `{"tags":`...)
		t.Buf = appendTags(t.Buf, groups.Tags)
		t.Buf = append(t.Buf, ',')
		writeGroup(t, groups, heads, o.zone)
		t.Buf = append(t.Buf, '}')
	}
	t.Buf = append(t.Buf, "]}"...)
}

// writeGroup appends the field with the values of r's current group. heads is nil for a query without windows.
func writeGroup(t *response.Encoder, r *aggregate.ResultReader, heads *windowHeads, zone *calendar.Zone) {
	if heads == nil {
		t.Buf = append(t.Buf, `"aggregations":`...)
		r.NextWindow()
		writeValues(t, r.Values)
		return
	}
	t.Buf = append(t.Buf, `"windows":[`...)
	for some := false; r.NextWindow() && t.FlushIfFull(); some = true {
		if some {
			t.Buf = append(t.Buf, ',')
		}
		t.Buf = heads.append(t.Buf, r.Start, r.End)
		t.Buf = append(t.Buf, `,"aggregations":`...)
		writeValues(t, r.Values)
		if zone != nil {
			t.Buf = append(t.Buf, `,"local_start":"`...)
			t.Buf = append(zone.Time(r.Start).AppendFormat(t.Buf, time.RFC3339Nano), '"')
		}
		if r.IsCut() {
			t.Buf = append(t.Buf, `,"partial":true`...)
		}
		t.Buf = append(t.Buf, '}')
	}
	t.Buf = append(t.Buf, ']')
}

func writeValues(t *response.Encoder, values []aggregate.Value) {
	b := append(t.Buf, '{')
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
		case v.Aggregation.IsCount():
			b = strconv.AppendUint(b, uint64(v.Number), 10)
		default:
			b = response.AppendNumber(b, v.Number)
		}
	}
	t.Buf = append(b, '}')
}
