package month

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/raftmetrics/raftmetrics/tests/bench/scrape"
)

// A request has an hour of each of its series, as a backfill does. That is several times cheaper to send and to
// receive than one sample of each, and ends in the same files.
const (
	scrapesPerRequest = 240
	seriesPerRequest  = 200
)

// Load encodes the data as remote writes, hour by hour. It is not safe for concurrent use.
type Load struct {
	data   *Data
	values []values // by series
	scrape int      // the first one of the next request
	series int      // likewise
	until  int      // the scrape before which it ends

	plain, message []byte
}

// Load returns a load that starts at the first sample.
func (d *Data) Load() *Load {
	l := &Load{data: d, until: d.scrapes}
	for i := range d.series {
		l.values = append(l.values, d.series[i].values)
	}
	return l
}

// Extend continues the series beyond the end of the load, by whole scrapes.
func (l *Load) Extend(by time.Duration) { l.until += int(by / scrapeInterval) }

// End returns the time up to which the load has all samples.
func (l *Load) End() time.Time {
	return l.data.end.Add(time.Duration(l.until)*scrapeInterval - l.data.span)
}

// Next returns the next request, or one without samples at the end.
func (l *Load) Next() (r scrape.Request) {
	scrapes := min(scrapesPerRequest, l.until-l.scrape)
	if scrapes == 0 {
		return r
	}
	l.plain = l.plain[:0]
	for end := min(l.series+seriesPerRequest, len(l.values)); l.series < end; l.series++ {
		l.encodeSeries(scrapes)
		l.plain = protowire.AppendBytes(protowire.AppendTag(l.plain, 1, protowire.BytesType), l.message)
		r.Samples += scrapes
	}
	if l.series == len(l.values) {
		l.series, l.scrape = 0, l.scrape+scrapes
	}
	r.Body = string(snappy.Encode(nil, l.plain))
	return r
}

// encodeSeries sets message to a prompb.TimeSeries with the next samples of the current series.
func (l *Load) encodeSeries(scrapes int) {
	const (
		sampleTag, valueTag, timeTag = 2<<3 | 2, 1<<3 | 1, 2 << 3
		sampleBytes                  = 1 + 8 + 1 + 6 // Times from 1971 to 2109 take six bytes.
	)
	s, values, b := &l.data.series[l.series], &l.values[l.series], l.message[:0]
	s.labels.Range(func(label labels.Label) {
		encoded, _ := (&prompb.Label{Name: label.Name, Value: label.Value}).Marshal() // Strings always encode.
		b = protowire.AppendBytes(protowire.AppendTag(b, 1, protowire.BytesType), encoded)
	})
	for i := range scrapes {
		b = binary.LittleEndian.AppendUint64(append(b, sampleTag, sampleBytes, valueTag),
			math.Float64bits(values.next()))
		b = protowire.AppendVarint(append(b, timeTag), uint64(s.at(l.scrape+i)))
	}
	l.message = b
}
