package memtable

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/decbuf"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Retention has the cut-offs of a shard, for existing and future metrics. It is immutable. The zero value has none.
//
// It keeps the cut-offs of the newest epoch. An epoch has one policy, whose cut-offs only rise, and so one layer. Only
// logs of release 301cb36 have cut-offs without an epoch. There every policy adds a layer, until a later one
// has greater cut-offs everywhere, and a metric's cut-off is the greatest of all layers.
//
// The boundary of the archive has epochs of its own, and gives a further cut-off.
type Retention struct {
	epoch    uint64
	layers   []metric.Cutoffs
	boundary *archive.Boundary // nil: none
}

// retentionLayersMax bounds the layers. Further policies without an epoch are ignored until a layer is freed.
const retentionLayersMax = 100

// IsZero reports whether cut-offs were never set.
func (r Retention) IsZero() bool { return r.epoch == 0 && len(r.layers) == 0 && r.boundary == nil }

// Equal reports whether r and o have the same cut-offs.
func (r Retention) Equal(o Retention) bool { return bytes.Equal(r.Encode(), o.Encode()) }

// Of returns the cut-off of a metric. Samples before it have expired.
func (r Retention) Of(name metric.Metric) metric.Timestamp {
	at := r.Boundary().Of(name).Cutoff()
	for _, l := range r.layers {
		at = max(at, l.Of(name))
	}
	return at
}

// Newest returns the latest cut-off that any metric may have.
func (r Retention) Newest() metric.Timestamp {
	at := r.Boundary().Cutoff()
	for _, l := range r.layers {
		at = max(at, l.Newest())
	}
	return at
}

// With returns r after the cut-offs c. Those of an older epoch change nothing, those of a newer one replace r, and
// those of the same epoch raise the cut-offs of r.
func (r Retention) With(c metric.Cutoffs) Retention {
	if c.Epoch < r.epoch {
		return r
	}
	if c.Epoch > r.epoch {
		r.epoch, r.layers = c.Epoch, nil
	}
	c.Rules = slices.Clone(c.Rules)
	layers := make([]metric.Cutoffs, 0, len(r.layers)+1)
	for _, l := range r.layers {
		switch {
		case samePatterns(l, c):
			c.Default = max(c.Default, l.Default)
			for i := range c.Rules {
				c.Rules[i].Before = max(c.Rules[i].Before, l.Rules[i].Before)
			}
		default:
			layers = append(layers, l)
		}
	}
	low, high := extremes(c)
	layers = slices.DeleteFunc(layers, func(l metric.Cutoffs) bool {
		_, highest := extremes(l)
		return highest <= low
	})
	if high > metric.TimestampMin {
		layers = append(layers, c)
	}
	if len(layers) > retentionLayersMax {
		return r
	}
	r.layers = layers
	return r
}

// Boundary returns the boundary of the archive.
func (r Retention) Boundary() archive.Boundary {
	if r.boundary == nil {
		return archive.Unbounded()
	}
	return *r.boundary
}

// withBoundary returns r after the boundary b.
func (r Retention) withBoundary(b archive.Boundary) Retention {
	b = b.With(r.Boundary())
	if b != r.Boundary() {
		r.boundary = &b
	}
	return r
}

// OfNewCluster returns r for a new cluster that is bootstrapped from the shard's content. Any policy of that cluster
// replaces its cut-offs.
func (r Retention) OfNewCluster() Retention {
	r.epoch = min(r.epoch, 1)
	return r
}

func samePatterns(a, b metric.Cutoffs) bool {
	return slices.EqualFunc(a.Rules, b.Rules, func(a, b metric.CutoffRule) bool { return a.Pattern == b.Pattern })
}

// extremes returns the least and the greatest cut-off in c.
func extremes(c metric.Cutoffs) (low, high metric.Timestamp) {
	low, high = c.Default, c.Default
	for _, r := range c.Rules {
		low, high = min(low, r.Before), max(high, r.Before)
	}
	return low, high
}

// The versions of an encoded Retention. It is written in the first one that can hold it.
const (
	retentionVersionFirst    = 1
	retentionVersionEpoch    = 2
	retentionVersionBoundary = 3 // since format level 4
	retentionVersionRewound  = 4 // since format level 5
)

// Encode returns r for adapters to store; nil for the zero Retention:
//
//	version  1 byte
//	epoch  8 bytes, from version 2 on
//	closed, dropped  8 bytes each, from version 3 on
//	epoch and load of the boundary  8 bytes each, from version 4 on
//	number of layers  4 bytes, then each: default cut-off  8 bytes, number of rules  4 bytes, then each:
//	  cut-off  8 bytes, 2 bytes of length, the pattern
//
// All numbers are big-endian.
func (r Retention) Encode() []byte {
	if r.IsZero() {
		return nil
	}
	b := []byte{retentionVersionFirst}
	switch {
	case r.boundary != nil:
		b = binary.BigEndian.AppendUint64([]byte{retentionVersionBoundary}, r.epoch)
		b = binary.BigEndian.AppendUint64(b, uint64(r.boundary.Closed))
		b = binary.BigEndian.AppendUint64(b, uint64(r.boundary.Dropped))
		if r.boundary.Epoch > 0 {
			b[0] = retentionVersionRewound
			b = binary.BigEndian.AppendUint64(b, r.boundary.Epoch)
			b = binary.BigEndian.AppendUint64(b, r.boundary.Load)
		}
	case r.epoch > 0:
		b = binary.BigEndian.AppendUint64([]byte{retentionVersionEpoch}, r.epoch)
	}
	b = binary.BigEndian.AppendUint32(b, uint32(len(r.layers)))
	for _, l := range r.layers {
		b = binary.BigEndian.AppendUint64(b, uint64(l.Default))
		b = binary.BigEndian.AppendUint32(b, uint32(len(l.Rules)))
		for _, rule := range l.Rules {
			b = binary.BigEndian.AppendUint64(b, uint64(rule.Before))
			b = binary.BigEndian.AppendUint16(b, uint16(len(rule.Pattern)))
			b = append(b, rule.Pattern...)
		}
	}
	return b
}

var errRetention = fault.New(fault.Corrupt, "retention_damaged",
	"the stored cut-offs are corrupt or of an unknown version")

// DecodeRetention reverses Encode.
func DecodeRetention(b []byte) (Retention, error) {
	if len(b) == 0 {
		return Retention{}, nil
	}
	d := decbuf.Reader{Rest: b}
	r, version := Retention{}, d.Byte()
	switch version {
	case retentionVersionFirst:
	case retentionVersionEpoch:
		r.epoch = d.Uint64()
	case retentionVersionBoundary, retentionVersionRewound:
		r.epoch = d.Uint64()
		r.boundary = &archive.Boundary{Closed: metric.Timestamp(d.Uint64()), Dropped: metric.Timestamp(d.Uint64())}
		if version == retentionVersionRewound {
			r.boundary.Epoch = d.Uint64()
			r.boundary.Load = d.Uint64()
		}
	default:
		return Retention{}, errRetention
	}
	layers := d.Uint32()
	if layers > retentionLayersMax {
		return Retention{}, errRetention
	}
	for range layers {
		l := metric.Cutoffs{Default: metric.Timestamp(d.Uint64())}
		rules := d.Uint32()
		if rules > metric.RetentionRulesMax {
			return Retention{}, errRetention
		}
		for range rules {
			before := metric.Timestamp(d.Uint64())
			l.Rules = append(l.Rules, metric.CutoffRule{Pattern: string(d.Take(int(d.Uint16()))), Before: before})
		}
		r.layers = append(r.layers, l)
	}
	if d.Err() != nil || len(d.Rest) > 0 || !r.Boundary().IsValid() {
		return Retention{}, errRetention
	}
	return r, nil
}
