package destinations

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/domain/outbox"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

const (
	// Metadata is read again after metadataKeptMax, or after metadataKeptShortest for a new metric.
	metadataKeptMax      = time.Minute
	metadataKeptShortest = 5 * time.Second
	// metadataDelayMax is how long a metric is new: its metadata goes to another shard, and may be stored later.
	metadataDelayMax = 30 * time.Second
	// missedMax bounds the metrics that are remembered to have no metadata.
	missedMax = 100_000
	// metadataAgeMax covers the metadata of current targets, which is stored at each full hour.
	metadataAgeMax = 3 * time.Hour
)

// family is the metadata of a metric family.
type family = prompb.MetricMetadata

// familySuffixes are what the name of a series may add to that of its family.
var familySuffixes = []string{"", "_total", "_bucket", "_count", "_sum", "_created", "_gcount", "_gsum", "_info"}

// metadataCache has the stored metadata for all destinations.
type metadataCache struct {
	sync.Mutex
	readAt   time.Duration
	families map[string]*family
	// byMetric has the metrics that were sent since readAt, with nil for those without metadata. It is replaced, never
	// changed, and is nil before the first read.
	byMetric map[string]*family
	missed   map[string]bool // the metrics that have been sent without metadata
	missedAt time.Duration   // when the last one was added
}

// familiesOf returns the metadata of the samples' metrics. Samples do not wait for metadata that cannot be read.
func (s *Set) familiesOf(ctx context.Context, samples []outbox.Sample) map[string]*family {
	c := &s.metadata
	c.Lock()
	defer c.Unlock()
	now := s.c.Clock.Monotonic()
	if c.byMetric != nil {
		c.resolve(samples, now)
		kept := metadataKeptMax
		if c.readAt-c.missedAt < metadataDelayMax {
			kept = metadataKeptShortest
		}
		if now-c.readAt < kept {
			return c.byMetric
		}
	}
	families, err := s.readMetadata(ctx)
	switch {
	case ctx.Err() != nil:
		return c.byMetric
	case err != nil:
		s.c.Observer.TaskFailed("read metadata for remote_write", err)
	default:
		c.families = families
	}
	if c.missed == nil || len(c.missed) > missedMax {
		c.missed = map[string]bool{}
	}
	c.readAt = s.c.Clock.Monotonic()
	c.byMetric = map[string]*family{}
	c.resolve(samples, now)
	return c.byMetric
}

// resolve adds the samples' metrics to byMetric.
func (c *metadataCache) resolve(samples []outbox.Sample, now time.Duration) {
	added := map[string]*family{}
	for i := range samples {
		if _, found := c.byMetric[string(nameOf(samples[i].Key))]; found {
			continue
		}
		name := string(nameOf(samples[i].Key))
		added[name] = c.find(name)
		if added[name] == nil && !c.missed[name] {
			c.missed[name] = true
			c.missedAt = now
		}
	}
	if len(added) > 0 {
		maps.Copy(added, c.byMetric)
		c.byMetric = added
	}
}

func (c *metadataCache) find(metricName string) *family {
	for _, suffix := range familySuffixes {
		if name, found := strings.CutSuffix(metricName, suffix); found && c.families[name] != nil {
			return c.families[name]
		}
	}
	return nil
}

func (s *Set) readMetadata(ctx context.Context) (map[string]*family, error) {
	families := map[string]*family{}
	now := s.c.Clock.Now()
	first := now.Add(-metadataAgeMax).UnixMilli()
	last := now.Add(metadataAgeMax).UnixMilli()
	wanted := annotations{kind: payload.MetadataMetric, first: first, last: last}
	err := s.readAnnotations(ctx, wanted, func(series rawdata.Series) {
		if m, found := payload.MetadataOf(series); found {
			about, _ := series.Series.Tags().Get(payload.MetricTag)
			m.MetricFamilyName = strings.Clone(about)
			families[m.MetricFamilyName] = &m
		}
	})
	return families, err
}

// announcements are the families whose metadata a destination has got in the current send_interval.
type announcements struct {
	sync.Mutex
	since time.Duration
	names map[string]bool
}

// announce sends metadata in requests of their own, as protocol 1.0 has it. The next interval repeats those that fail.
func (d *destination) announce(ctx context.Context, families []*family) {
	var due []*family
	now := d.set.c.Clock.Monotonic()
	a := &d.announced
	a.Lock()
	if a.names == nil || now-a.since >= time.Duration(d.entry.MetadataConfig.SendInterval) {
		a.names = map[string]bool{}
		a.since = now
	}
	for _, f := range families {
		if !a.names[f.MetricFamilyName] {
			a.names[f.MetricFamilyName] = true
			due = append(due, f)
		}
	}
	a.Unlock()
	for some := range slices.Chunk(due, max(d.entry.MetadataConfig.MaxSamplesPerSend, 1)) {
		var e encoder
		for _, f := range some {
			e.body = e.appendMessage(e.body, requestMetadata1, f)
		}
		if err := d.post(ctx, e.finish(), 0, 0).Err; err != nil && ctx.Err() == nil {
			d.set.c.Observer.TaskFailed("send metadata to remote_write "+d.settings.Name, err)
			return
		}
	}
}
