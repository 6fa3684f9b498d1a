package samplefile

import (
	"encoding/json"
	"errors"
	"math"
	"strconv"

	"github.com/prometheus/common/model"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// response is a Prometheus query response as curl saves it, or one of its series as promtool query prints them.
type response struct {
	responseSeries
	Data struct {
		Result []responseSeries `json:"result"`
	} `json:"data"`
}

type responseSeries struct {
	Metric map[string]string `json:"metric"`
	Value  *responseValue    `json:"value"`
	Values []responseValue   `json:"values"`
}

// responseValue is a pair of a timestamp in seconds and a value.
type responseValue struct {
	at    int64 // in ms
	value exportedValue
}

// UnmarshalJSON implements json.Unmarshaler.
func (v *responseValue) UnmarshalJSON(text []byte) error {
	var pair []json.RawMessage
	var seconds float64
	var value string
	if err := json.Unmarshal(text, &pair); err != nil || len(pair) != 2 {
		return errors.New("a value is not a pair")
	}
	if err := errors.Join(json.Unmarshal(pair[0], &seconds), json.Unmarshal(pair[1], &value)); err != nil {
		return err
	}
	v.at = int64(math.Round(seconds * 1000))
	return v.value.UnmarshalJSON([]byte(value))
}

// addResponse adds the samples of a query response to pending. It returns false if the object is not a response.
func (o *objectFormat) addResponse() (bool, error) {
	var a response
	if is := json.Unmarshal(o.object, &a) == nil; !is {
		return false, nil
	}
	all := a.Data.Result
	if a.Metric != nil {
		all = []responseSeries{a.responseSeries}
	}
	is := false
	var pending []metric.Observation
	for _, s := range all {
		if s.Value != nil {
			s.Values = append(s.Values, *s.Value)
		}
		if len(s.Values) == 0 {
			continue
		}
		is = true
		if s.Metric == nil {
			s.Metric = map[string]string{}
		}
		if s.Metric[model.MetricNameLabel] == "" && o.metric != "" { // functions drop the metric name
			s.Metric[model.MetricNameLabel] = o.metric
		}
		if s.Metric[model.MetricNameLabel] == "" {
			return true, errNoMetric
		}
		values, times := make([]exportedValue, len(s.Values)), make([]int64, len(s.Values))
		for i, v := range s.Values {
			values[i], times[i] = v.value, 1000*v.at
		}
		if err := o.export(s.Metric, values, times); err != nil {
			return true, err
		}
		pending = append(pending, o.pending...)
	}
	o.pending = pending
	return is, nil
}

// isResponse reports whether the members of an object are those of a query response, or of one of its series.
func isResponse(members map[string]json.RawMessage) bool {
	_, err := strconv.Unquote(string(members["status"]))
	return err == nil && members["data"] != nil || len(members["metric"]) > 0 && members["metric"][0] == '{' &&
		(members["value"] != nil || members["values"] != nil)
}
