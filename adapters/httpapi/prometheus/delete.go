package prometheus

import (
	"maps"
	"mime"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/deletion"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// deleteSeries deletes the samples from start to end of the series that any match[] selects.
func (a *API) deleteSeries(x *response.Exchange, r *http.Request, _ map[string]string) error {
	if media, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); media != "application/x-www-form-urlencoded" {
		if err := deletion.CheckBody(x, r, a.config.Bodies); err != nil {
			return err
		}
	}
	p, err := a.formParams(x, r)
	if err != nil {
		return err
	}
	if err := checkDeletionForm(r); err != nil {
		return err
	}
	var d inbound.SeriesDeletion
	for _, text := range r.Form["match[]"] {
		selectors, err := a.promql.SeriesSelectors(text)
		if err != nil {
			return err
		}
		d.Selectors = append(d.Selectors, selectors...)
	}
	if d.Range, err = deletedRange(x, p); err != nil {
		return err
	}
	preview, err := deletion.Run(x, r, p, a.ports.Deletions, d)
	switch {
	case preview != nil:
		return x.SendValue(r, http.StatusOK, map[string]any{"status": "success", "data": preview})
	case err != nil && fault.KindOf(err) == fault.NotFound: // To Prometheus, an unknown metric is no error.
		deletion.Respond(x, inbound.DeleteReply{Counted: true})
		return nil
	}
	return err
}

// checkDeletionForm rejects what other routes ignore. A misspelt start or dry_run would delete more than was meant.
func checkDeletionForm(r *http.Request) error {
	if len(r.Form["match[]"]) == 0 {
		return fault.New(fault.Invalid, "invalid_argument", "no match[] parameter provided")
	}
	for _, name := range slices.Sorted(maps.Keys(r.Form)) {
		switch values := r.Form[name]; {
		case name == "match[]":
		case !slices.Contains([]string{"start", "end", deletion.DryRun, "timeout"}, name):
			return fault.Newf(fault.Invalid, "unknown_parameter",
				"unknown parameter %.100q; expected match[], start, end, dry_run or timeout", name)
		case len(values) > 1:
			return fault.Field(name, "is given more than once", "one value")
		case name == deletion.DryRun && values[0] == "":
			return fault.Field(name, "is empty", "true or false")
		}
	}
	return nil
}

// deletedRange returns the whole milliseconds from start to end, since PromQL sees no finer times.
func deletedRange(x *response.Exchange, p params.Params) (calendar.TimeRange, error) {
	start, err := deletionBound(p, "start", metric.TimestampMin.Time())
	if err != nil {
		return calendar.TimeRange{}, err
	}
	end, err := deletionBound(p, "end", metric.TimestampMax.Time())
	if err != nil {
		return calendar.TimeRange{}, err
	}
	from := nearestTimestamp(start.Truncate(time.Millisecond))
	to := nearestTimestamp(end.Truncate(time.Millisecond).Add(time.Millisecond - time.Microsecond))
	if from > to {
		return calendar.TimeRange{}, fault.Field("end", "is before start", "an end at or after start")
	}
	x.Changes("from", from.String())
	x.Changes("to", to.String())
	return calendar.NewTimeRange(&from, &to)
}

// deletionBound is parseBound, but rejects what looks like milliseconds or microseconds. As an end, that would delete
// all newer samples too. The greatest time of Prometheus is above both.
func deletionBound(p params.Params, name string, missing time.Time) (time.Time, error) {
	const microsMax = 9e15
	text, _ := p.Get(name)
	if n, err := strconv.ParseFloat(text, 64); err == nil && n >= secondsMax && n < microsMax {
		return parseTime(p, name, missing)
	}
	return parseBound(p, name, missing)
}

func nearestTimestamp(t time.Time) metric.Timestamp {
	return min(max(metric.Timestamp(t.UnixMicro()), metric.TimestampMin), metric.TimestampMax)
}

// cleanTombstones does nothing, because each shard's next flush removes the deleted samples from its file. Scripts for
// Prometheus call it after a deletion.
func cleanTombstones(x *response.Exchange, _ *http.Request, _ map[string]string) error {
	x.WriteHeader(http.StatusNoContent)
	return nil
}
