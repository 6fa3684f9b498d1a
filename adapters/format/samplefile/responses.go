package samplefile

import (
	"encoding/json"
	"errors"
	"math"
	"strconv"

	"github.com/prometheus/common/model"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// result is what Prometheus answers to a query, as curl saves it, or one series of it, as promtool query writes them.
type result struct {
	answeredSeries
	Data struct {
		Result []answeredSeries `json:"result"`
	} `json:"data"`
}

type answeredSeries struct {
	Metric map[string]string `json:"metric"`
	Value  *answeredValue    `json:"value"`
	Values []answeredValue   `json:"values"`
}

// answeredValue is a pair of a time in seconds and a value.
type answeredValue struct {
	at    int64 // in ms
	value exportedValue
}

// UnmarshalJSON implements json.Unmarshaler.
func (v *answeredValue) UnmarshalJSON(text []byte) error {
	var pair []json.RawMessage
	var seconds float64
	var value string
	if err := json.Unmarshal(text, &pair); err != nil || len(pair) != 2 {
		return errors.New("a value is no pair")
	}
	if err := errors.Join(json.Unmarshal(pair[0], &seconds), json.Unmarshal(pair[1], &value)); err != nil {
		return err
	}
	v.at = int64(math.Round(seconds * 1000))
	return v.value.UnmarshalJSON([]byte(value))
}

// answered adds the samples of an answer to pending. It returns false if the object is none.
func (o *objectForm) answered() (bool, error) {
	var a result
	if is := json.Unmarshal(o.object, &a) == nil; !is {
		return false, nil
	}
	all := a.Data.Result
	if a.Metric != nil {
		all = []answeredSeries{a.answeredSeries}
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
		if s.Metric[model.MetricNameLabel] == "" && o.metric != "" { // functions leave the name out
			s.Metric[model.MetricNameLabel] = o.metric
		}
		if s.Metric[model.MetricNameLabel] == "" {
			return true, errNoMetric
		}
		values, times := make([]exportedValue, len(s.Values)), make([]int64, len(s.Values))
		for i, v := range s.Values {
			values[i], times[i] = v.value, v.at
		}
		if err := o.export(s.Metric, values, times); err != nil {
			return true, err
		}
		pending = append(pending, o.pending...)
	}
	o.pending = pending
	return is, nil
}

// isResult reports whether the members of an object are those of an answer, or of a series of one.
func isResult(members map[string]json.RawMessage) bool {
	_, err := strconv.Unquote(string(members["status"]))
	return err == nil && members["data"] != nil || len(members["metric"]) > 0 && members["metric"][0] == '{' && (members["value"] != nil || members["values"] != nil)
}
