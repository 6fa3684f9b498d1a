package appender

import (
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
)

const (
	// metadataKnownMax and metadataKnownBytesMax bound the metadata cache. Evicted metadata is stored again.
	metadataKnownMax      = 50_000
	metadataKnownBytesMax = 32 << 20
	// metadataStep is how often metadata is stored, however often clients send it.
	metadataStep = time.Hour
	// TextBytesMax is the length to which help strings and units are truncated.
	TextBytesMax = 2048
)

// Metadata adds the metadata of a metric, unless it was already stored in this hour. Metadata of a metric that the
// caller does not own exclusively is silently dropped, because agents always send it and cannot omit it.
func (b *Batch) Metadata(m prompb.MetricMetadata) error {
	name := familyOf(m.MetricFamilyName, m.Type)
	m.Help, m.Unit = truncate(m.Help), truncate(m.Unit)
	hour := b.now.Truncate(metadataStep)
	b.buf = AppendLabel(AppendLabel(b.buf[:0], name, m.Type.String()), m.Help, m.Unit)
	if stored, ok := b.known.metadata.Get(b.buf); ok && stored == hour.Unix() {
		return nil
	}
	if _, ok := b.pendingMetadata[string(b.buf)]; ok {
		return nil
	}
	announced := string(b.buf)
	b.buf = AppendLabel(b.buf[:0], model.MetricNameLabel, payload.MetadataMetric)
	of, err := b.known.internedSeries(AppendLabel(b.buf, payload.MetricTag, name))
	if err == nil {
		b.values, err = payload.AppendMetadata(b.values[:0], m)
	}
	if err != nil {
		b.Reject(Metadata, err)
		return nil
	}
	if !b.part.Has(of) {
		return nil
	}
	if err := b.add(Metadata, of, hour.UnixMilli(), 0); err != nil {
		return err
	}
	if b.pendingMetadata == nil {
		b.pendingMetadata = map[string]struct{}{}
	}
	b.pendingMetadata[announced] = struct{}{}
	return nil
}

// markStored caches the metadata that was stored for the hour containing now.
func (k *Cache) markStored(keys map[string]struct{}, now time.Time) {
	for text := range keys {
		k.metadata.Replace([]byte(text), now.Truncate(metadataStep).Unix())
	}
}

// familyOf returns the metric family name, which the series of a histogram or summary share.
func familyOf(name string, kind prompb.MetricMetadata_MetricType) string {
	if kind == prompb.MetricMetadata_HISTOGRAM || kind == prompb.MetricMetadata_GAUGEHISTOGRAM ||
		kind == prompb.MetricMetadata_SUMMARY {
		for _, end := range []string{"_bucket", "_count", "_sum"} {
			if family, cut := strings.CutSuffix(name, end); cut && family != "" {
				return family
			}
		}
	}
	return name
}

func truncate(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), TextBytesMax)], "")
}
