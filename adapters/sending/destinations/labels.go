package destinations

import (
	"bytes"
	"slices"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/relabel"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// relabeledBytesMax bounds the results of relabeling that a destination caches.
const relabeledBytesMax = 32 << 20

var nameLabel = []byte(model.MetricNameLabel)

type label struct{ name, value []byte }

// nameOf returns the metric name as it is written in a series key.
func nameOf(key []byte) []byte {
	name, _, _ := bytes.Cut(key, []byte("{"))
	return name
}

// labelsOf returns the sorted labels with which a series is sent, or none if it is dropped. It reuses list.
func (d *destination) labelsOf(list []label, key []byte) []label {
	if d.relabeled == nil {
		return d.withExternal(splitKey(list, key))
	}
	packed, found := d.relabeled.Get(key)
	if !found {
		packed = d.relabel(d.withExternal(splitKey(list, key)))
		d.relabeled.Put(key, packed)
	}
	list = list[:0]
	for len(packed) > 0 {
		name, n := protowire.ConsumeBytes(packed)
		value, k := protowire.ConsumeBytes(packed[n:])
		list = append(list, label{name, value})
		packed = packed[n+k:]
	}
	return list
}

func (d *destination) withExternal(list []label) []label {
	for _, l := range d.externalPairs {
		list = withLabel(list, l)
	}
	return list
}

// relabeledExternal returns what write_relabel_configs make of the external labels of a series that they keep.
func (d *destination) relabeledExternal() labels.Labels {
	b := labels.NewBuilder(d.external)
	for _, step := range d.entry.WriteRelabelConfigs {
		relabel.ProcessBuilder(b, step) // one at a time, to get past those that drop series
	}
	return b.Labels()
}

// withLabel inserts a label into a sorted list, unless that has one of its name.
func withLabel(list []label, l label) []label {
	for i := range list {
		switch order := bytes.Compare(list[i].name, l.name); {
		case order == 0:
			return list
		case order > 0:
			return slices.Insert(list, i, l)
		}
	}
	return append(list, l)
}

// relabel applies write_relabel_configs, and returns names and values with their lengths.
func (d *destination) relabel(list []label) (packed []byte) {
	b := labels.NewBuilder(labels.EmptyLabels())
	for _, l := range list {
		b.Set(string(l.name), string(l.value))
	}
	if keep := relabel.ProcessBuilder(b, d.entry.WriteRelabelConfigs...); !keep {
		return nil
	}
	b.Labels().Range(func(l labels.Label) {
		packed = protowire.AppendString(protowire.AppendString(packed, l.Name), l.Value)
	})
	return packed
}

// splitKey returns the sorted labels of a canonical series key. It reuses list, and allocates only for escapes.
func splitKey(list []label, key []byte) []label {
	list = list[:0]
	if bytes.IndexByte(key, '\\') >= 0 {
		if series, err := metric.ParseSeriesKey(string(key)); err == nil {
			for _, tag := range series.Tags().All() {
				list = append(list, label{[]byte(tag.Key), []byte(tag.Value)})
			}
			return withLabel(list, label{nameLabel, []byte(series.Name().String())})
		}
	}
	name := nameOf(key)
	for rest := key[len(name):]; ; { // Each tag is {name="value" or ,name="value".
		opening := bytes.IndexByte(rest, '"')
		length := bytes.IndexByte(rest[opening+1:], '"')
		if opening < len(`{=`) || length < 0 {
			return withLabel(list, label{nameLabel, name})
		}
		list = append(list, label{rest[1 : opening-1], rest[opening+1:][:length]})
		rest = rest[opening+length+len(`""`):]
	}
}
