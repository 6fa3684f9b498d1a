package appender

import (
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
)

const (
	// metadataKnownMax and metadataKnownBytesMax bound the metadata that is remembered. What is forgotten is stored once more.
	metadataKnownMax      = 50_000
	metadataKnownBytesMax = 32 << 20
	// metadataStep is how often metadata is stored, however often clients send it.
	metadataStep = time.Hour
	// TextBytesMax is how much of a help text, and of a unit, is kept.
	TextBytesMax = 2048
)

// Metadata adds the metadata of a metric, unless it was stored in this hour. That of a metric which is not only the caller's
// is left out: agents send it with all that they send, and cannot leave it out.
func (b *Batch) Metadata(m prompb.MetricMetadata) error {
	name := familyOf(m.MetricFamilyName, m.Type)
	m.Help, m.Unit = shortened(m.Help), shortened(m.Unit)
	hour := b.now.Truncate(metadataStep)
	b.text = AppendLabel(AppendLabel(b.text[:0], name, m.Type.String()), m.Help, m.Unit)
	if stored, ok := b.known.metadata.Get(b.text); ok && stored == hour.Unix() {
		return nil
	}
	if _, ok := b.announced[string(b.text)]; ok {
		return nil
	}
	announced := string(b.text)
	b.text = AppendLabel(b.text[:0], model.MetricNameLabel, payload.MetadataMetric)
	of, err := b.Series(AppendLabel(b.text, payload.MetricTag, name))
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
	if b.announced == nil {
		b.announced = map[string]struct{}{}
	}
	b.announced[announced] = struct{}{}
	return nil
}

// announce remembers metadata that was stored for the hour of now.
func (k *Known) announce(texts map[string]struct{}, now time.Time) {
	for text := range texts {
		k.metadata.Replace([]byte(text), now.Truncate(metadataStep).Unix())
	}
}

// familyOf returns the name that the series of a metric share: histograms and summaries have several.
func familyOf(name string, kind prompb.MetricMetadata_MetricType) string {
	if kind == prompb.MetricMetadata_HISTOGRAM || kind == prompb.MetricMetadata_GAUGEHISTOGRAM || kind == prompb.MetricMetadata_SUMMARY {
		for _, end := range []string{"_bucket", "_count", "_sum"} {
			if family, cut := strings.CutSuffix(name, end); cut && family != "" {
				return family
			}
		}
	}
	return name
}

func shortened(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), TextBytesMax)], "")
}
