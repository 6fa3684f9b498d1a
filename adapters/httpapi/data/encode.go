package data

import (
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// appendSample appends a sample, with tags only if it has any.
func appendSample(b []byte, s metric.Sample) []byte {
	b = append(b, `{"metric_name":`...)
	b = response.AppendText(b, s.Series().Name().String())
	b = append(b, `,"value":`...)
	b = response.AppendNumber(b, s.Value())
	b = append(b, `,"timestamp":`...)
	b = appendTimestamp(b, s.Timestamp())
	if tags := s.Series().Tags(); tags.Len() > 0 {
		b = append(b, `,"tags":`...)
		b = appendTags(b, tags.All())
	}
	return append(b, '}')
}

// withEventID adds an ID, unless it is zero, to the sample at the end of b.
func withEventID(b []byte, id metric.EventID) []byte {
	if id.IsZero() {
		return b
	}
	return append(response.AppendText(append(reopenObject(b), `"id":`...), id.String()), '}')
}

// reopenObject prepares the object at the end of b for a further member.
func reopenObject(b []byte) []byte { return append(b[:len(b)-len("}")], ',') }

// appendTimestamp appends a timestamp, which needs no escapes.
func appendTimestamp(b []byte, at metric.Timestamp) []byte {
	b = append(b, '"')
	b = at.AppendTo(b)
	return append(b, '"')
}

func appendTags(b []byte, tags []metric.Tag) []byte {
	b = append(b, '{')
	for i, t := range tags {
		if i > 0 {
			b = append(b, ',')
		}
		b = response.AppendText(b, t.Key)
		b = append(b, ':')
		b = response.AppendText(b, t.Value)
	}
	return append(b, '}')
}
