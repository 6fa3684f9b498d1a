package scrape

import (
	"cmp"
	"slices"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/metadata"
	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/domain/target"
)

// reports are the metrics that each scrape reports about itself. Prometheus' extra scrape metrics come last.
var reports = []struct{ name, help, unit string }{
	{target.HealthMetric, "Health of the scrape target. 1 means the target is healthy, " +
		"0 if the scrape failed.", "targets"},
	{"scrape_duration_seconds", "Duration of the last scrape in seconds.", "seconds"},
	{"scrape_samples_scraped", "Number of samples last scraped.", "samples"},
	{reportKept, "Number of samples remaining after metric relabeling was applied.", "samples"},
	{"scrape_series_added", "Number of series in the last scrape.", "series"},
	{"scrape_timeout_seconds", "The configured scrape timeout for a target.", "seconds"},
	{"scrape_sample_limit", "The configured sample limit for a target. Returns zero if there is no " +
		"limit configured.", "samples"},
	{"scrape_body_size_bytes", "The uncompressed size of the last scrape response, if successful. Scrapes failing " +
		"because body_size_limit is exceeded report -1, other scrape failures report 0.", "bytes"},
}

const (
	extraReports = 3
	reportKept   = "scrape_samples_post_metric_relabeling"
)

// isReport reports whether a series is one of reports.
func isReport(ls labels.Labels) bool {
	for _, r := range reports {
		if r.name == ls.Get(model.MetricNameLabel) {
			return true
		}
	}
	return false
}

// report holds the report series of one target.
type report struct {
	series []cacheEntry
}

func newReport(f *activeTarget) *report {
	count := len(reports)
	if !f.job.config.ExtraScrapeMetricsEnabled() {
		count -= extraReports
	}
	return &report{series: reportSeries(f, count)}
}

// reportSeries returns the target's series for the first of reports.
func reportSeries(f *activeTarget, count int) []cacheEntry {
	series := make([]cacheEntry, count)
	for i := range series {
		b := labels.NewBuilder(labels.FromStrings(model.MetricNameLabel, reports[i].name))
		f.target.LabelsRange(func(l labels.Label) { b.Set(l.Name, l.Value) })
		series[i].labels = b.Labels()
		series[i].hash = series[i].labels.Hash()
	}
	return series
}

// reportSet has a bit for each of reports.
type reportSet uint16

// exposedIn returns the reports that the target exposes itself, given the samples of its scrape at a time.
func (r *report) exposedIn(seen map[sampleID]struct{}, at int64) (exposed reportSet) {
	for i := range r.series {
		if _, ok := seen[sampleID{r.series[i].hash, at}]; ok {
			exposed |= 1 << i
		}
	}
	return exposed
}

// values returns the values of the reports.
func (l *loop) values(took time.Duration, c counts, bytes int, healthy bool) []float64 {
	health := 0.0
	if healthy {
		health = 1
	}
	return []float64{
		health, took.Seconds(), float64(c.scraped), float64(c.kept), float64(c.added), l.timeout.Seconds(),
		float64(l.job.config.SampleLimit), float64(bytes),
	}[:len(l.report.series)]
}

// append appends up to last, and the other reports to first. If the target exposes one of them itself, its own sample
// wins, as in Prometheus.
func (r *report) append(first, last storage.AppenderV2, values []float64, at int64, exposed reportSet) (err error) {
	for i, value := range values {
		if exposed&(1<<i) != 0 {
			continue
		}
		to := first
		if reports[i].name == target.HealthMetric {
			to = last
		}
		k, options := &r.series[i], storage.AOptions{}
		if k.ref == 0 {
			meta := reports[i]
			options.MetricFamilyName, options.Metadata = meta.name, metadata.Metadata{
				Type: model.MetricTypeGauge, Help: meta.help, Unit: meta.unit,
			}
		}
		ref, failed := to.Append(k.ref, k.labels, 0, at, value, nil, nil, options)
		if failed == nil {
			k.ref = ref
		}
		err = cmp.Or(err, failed)
	}
	return err
}

func sortByLength(list []labels.Label) {
	slices.SortStableFunc(list, func(a, b labels.Label) int { return cmp.Compare(len(a.Name), len(b.Name)) })
}
