package otlp

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"
	common "go.opentelemetry.io/proto/otlp/common/v1"
	metrics "go.opentelemetry.io/proto/otlp/metrics/v1"

	"github.com/raftmetrics/raftmetrics/adapters/format/appender"
	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// statsDScope ends the scope of the Collector's StatsD receiver. It emits a delta for each client socket, with nothing
// that tells them apart.
const statsDScope = "/statsdreceiver"

// digest is a hash of what distinguishes a delta from others: its resource, scope, metric, attributes and buckets.
// It does not depend on the encoding or the batch. It is stored, so a change would make retries count twice.
type digest uint64

func (h digest) numbers(numbers ...uint64) digest {
	var pair [16]byte
	for _, n := range numbers {
		binary.LittleEndian.PutUint64(pair[:], uint64(h))
		binary.LittleEndian.PutUint64(pair[8:], n)
		h = digest(xxhash.Sum64(pair[:]))
	}
	return h
}

func (h digest) text(text string) digest { return h.numbers(xxhash.Sum64String(text)) }

// attributes adds attributes, whatever their order is.
func (h digest) attributes(attributes []*common.KeyValue) digest {
	var sum digest
	for _, a := range attributes {
		sum += h.text(a.GetKey()).text(stringOf(a.GetValue()))
	}
	return h.numbers(uint64(sum))
}

func (h digest) scope(s *common.InstrumentationScope) digest {
	return h.text(s.GetName()).text(s.GetVersion()).attributes(s.GetAttributes())
}

// deltaID returns the ID of a data point of the current metric.
func (d *Decoder) deltaID(p point) metric.DeltaID {
	h := d.attributesDigest(p)
	switch p := p.(type) {
	case *metrics.HistogramDataPoint:
		h = h.numbers(p.GetCount()).numbers(p.GetBucketCounts()...)
	case *metrics.ExponentialHistogramDataPoint:
		h = h.numbers(p.GetCount(), uint64(p.GetScale()))
		for _, side := range []*metrics.ExponentialHistogramDataPoint_Buckets{p.GetPositive(), p.GetNegative()} {
			h = h.numbers(uint64(side.GetOffset())).numbers(side.GetBucketCounts()...)
		}
	}
	if p.GetTimeUnixNano() == 0 { // its time is its arrival, so it repeats no other
		h = h.numbers(uint64(d.now.UnixNano()), uint64(d.points))
	}
	if d.ambiguous || d.mayBeRepaired(p.GetAttributes()) { // only the same request is known to repeat it
		h = h.numbers(uint64(d.replaced), uint64(d.points))
	}
	if d.isStatsD { // likewise
		if d.bodyDigest == 0 {
			d.bodyDigest = digest(xxhash.Sum64(d.body))
		}
		h = h.numbers(uint64(d.bodyDigest), uint64(d.points))
	}
	return payload.DeltaID(uint64(h), amountOf(p), p.GetStartTimeUnixNano(), p.GetTimeUnixNano())
}

// attributesDigest returns the digest of the current metric and the attributes of its data point.
func (d *Decoder) attributesDigest(p point) digest {
	if d.lookup.isKnown {
		return d.lookup.found.attributes
	}
	return d.stream.attributes(p.GetAttributes())
}

// mayBeRepaired reports whether attributes or texts may have lost the invalid bytes that distinguished them.
func (d *Decoder) mayBeRepaired(attributes []*common.KeyValue, texts ...string) bool {
	inText := func(text string) bool { return strings.Contains(text, "?") }
	inAttribute := func(a *common.KeyValue) bool { return inText(a.GetKey()) || inText(stringOf(a.GetValue())) }
	return d.repaired && (slices.ContainsFunc(texts, inText) || slices.ContainsFunc(attributes, inAttribute))
}

// addDelta adds a sample of the current data point.
func (d *Decoder) addDelta(series metric.Series, delta appender.Delta) error {
	delta.ID = d.id
	delta.Start = d.start
	return d.batch.Delta(series, delta)
}
