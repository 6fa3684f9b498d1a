package httpapi

import (
	"strconv"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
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
	b, _ = at.AppendText(b) // never fails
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

// appendHealth appends a node's health, with impeded_shards and problems only if there are any.
func appendHealth(b []byte, h inbound.Health, now time.Time) []byte {
	b = append(b, `{"status":`...)
	b = response.AppendText(b, string(h.Status))
	b = append(b, `,"message":`...)
	b = response.AppendText(b, h.Message)
	b = append(b, `,"node_id":`...)
	b = response.AppendText(b, h.NodeID)
	b = append(b, `,"role":`...)
	b = response.AppendText(b, h.Role)
	if h.Version != "" {
		b = append(b, `,"version":`...)
		b = response.AppendText(b, h.Version)
	}
	if h.Cluster != "" {
		b = append(b, `,"cluster_id":`...)
		b = response.AppendText(b, h.Cluster)
	}
	b = append(b, `,"shards":`...)
	b = strconv.AppendInt(b, int64(h.Shards), 10)
	b = append(b, `,"under_replicated":`...)
	b = strconv.AppendInt(b, int64(h.UnderReplicated), 10)
	if len(h.Impeded) > 0 {
		b = append(b, `,"impeded_shards":[`...)
		for i, id := range h.Impeded {
			if i > 0 {
				b = append(b, ',')
			}
			b = strconv.AppendUint(b, uint64(id), 10)
		}
		b = append(b, ']')
	}
	for i, p := range h.Problems {
		if i == 0 {
			b = append(b, `,"problems":[`...)
		} else {
			b = append(b, ',')
		}
		b = append(b, `{"code":`...)
		b = response.AppendText(b, p.Code)
		b = append(b, `,"message":`...)
		b = response.AppendText(b, p.Message)
		b = append(b, `,"since":"`...)
		b = p.Since.UTC().AppendFormat(b, time.RFC3339)
		b = append(b, `"}`...)
	}
	if len(h.Problems) > 0 {
		b = append(b, ']')
	}
	if !now.IsZero() {
		b = now.UTC().AppendFormat(append(b, `,"time":"`...), "2006-01-02T15:04:05.999999Z07:00")
		b = append(b, '"')
	}
	return append(b, '}')
}
