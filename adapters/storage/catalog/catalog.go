// Package catalog numbers the series and metrics of one shard, and keeps the newest sample of each series.
//
// The main type is Catalog. New series are added in two steps: Prepare looks keys up and checks the limits without
// changing anything, Define adds them. Series without samples are removed in two steps, too: WithoutEmpty and Replace.
// Ended series (ended.go) leave the catalog in the same way once a file has them, and Load brings them back.
// Observe updates newest samples. Queries use Series, which returns an immutable List, and Index, which selects the
// series of a metric by their tags.
//
// The package is built for a million series in 200 MB, so equal names, tags and tag sets are stored once: start
// reading at content.go. ../memtable/DESIGN.md explains the reasons.
package catalog

import (
	"hash/maphash"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// SeriesID numbers a shard's series from 0, in the order of their first appearance in the log. No number is used twice,
// so a series that was removed and comes back gets another one.
type SeriesID uint32

// MetricID numbers a shard's metrics from 0, in the order of their first series. No number is used twice.
type MetricID uint32

// Memory per item, excluding its strings, as measured by BenchmarkBytes.
const (
	// seriesBytes covers the entry (8), the newest sample (16), the hash slot (11 to 21), the ID in the metric's list
	// (5) and an index value (8), which any series may be the first to have. It is rounded up.
	seriesBytes = 58
	// seriesTagBytes is the size of a posting; a series has one per tag.
	seriesTagBytes = 4
	// setBytes covers the hash slot and the length of a tag set.
	setBytes = 20
	// setTagBytes is the size of a tag ID in a set.
	setTagBytes = 4
	// tagBytes covers the two string headers of a tag and its hash slot.
	tagBytes = 56
	// metricBytes is the size of a metric, excluding its series.
	metricBytes = 184
)

// Catalog is the list of a shard's series. A series with samples is called live; the others are empty, and stay until
// WithoutEmpty and Replace. The owner provides the lock. Results of Series and Metric stay valid and unchanged while
// the catalog changes.
type Catalog struct {
	seriesMax int
	content   content // all series
	list      List    // a copy of content
	seed      maphash.Seed
	ids       idTable // of series, by key
	metrics   idTable // by name
	tags      idTable
	sets      idTable // offsets in content.sets, by the numbers of tags
	tagKeys   map[string]*tagKey
	arena     stringArena
	scratch   struct {
		run  []uint32
		text []byte
		key  keyMemo
	}
	newest         StableList[newest]
	byMetric       StableList[metricEntry]
	largest        largest
	ended          endedSet
	live           int  // number of series with samples
	removedSinceGC int  // series removed since unused tags were last collected
	gcWanted       bool // see CollectTagsNext
	bytes          int64
	cutoffOf       func(metric.Metric) int64 // nil: none
}

// tagKey is an interned tag key, shared by all tags with that key.
type tagKey struct {
	text   string
	values int // number of distinct values
}

// largest is the metric with most active series.
type largest struct {
	metric MetricID
	series int // 0: there is no metric
}

// offer replaces the metric if another one has more series.
func (l *largest) offer(id MetricID, series int) {
	if series > l.series {
		*l = largest{id, series}
	}
}

type metricEntry struct {
	series  []SeriesID
	index   *Index
	live    int   // number of series with samples
	ended   int   // number of ended series among series
	cutoff  int64 // samples before it are ignored
	evicted Evicted
}

func (m *metricEntry) active() int { return len(m.series) - m.ended }

// findLargest finds the metric with most active series, after some have lost series.
func (c *Catalog) findLargest() {
	c.largest = largest{}
	c.byMetric.Each(func(id uint32, m *metricEntry) { c.largest.offer(MetricID(id), m.active()) })
}

// newest is a series' newest sample. at is noSample if there is none.
type newest struct {
	at    int64
	value float64
}

const noSample = math.MinInt64

func (n *newest) isSet() bool { return n.at != noSample }

// New returns an empty catalog for up to seriesMax series; 0 means metric.SeriesPerShardMax.
func New(seriesMax int) *Catalog {
	if seriesMax <= 0 {
		seriesMax = metric.SeriesPerShardMax
	}
	return &Catalog{
		seriesMax: seriesMax, seed: maphash.MakeSeed(), tagKeys: map[string]*tagKey{},
		ended: endedSet{activeFrom: math.MaxInt64},
	}
}

// Plan is the result of Prepare. It references the keys' memory until Define is called.
type Plan struct {
	ids       []SeriesID
	unknown   []int // indexes in ids of new series
	returning []int // indexes in ids of ended series
	created   []newSeries
	perName   map[string]int // number of new series by metric, if that is limited
}

// newSeries is a series with a valid key that is not defined yet.
type newSeries struct {
	name metric.Metric
	key  string
}

var (
	// errNumber means that the log refers to a series by a number that no series ever had.
	errNumber = fault.New(fault.Corrupt, "series_unknown", "the log names a series that this replica does not have")
	// errLimit and errRemoved are errors of outbound.ShardWriter.
	errLimit   = fault.New(fault.Unprocessable, "series_limit", "new series exceed a limit of the shard")
	errRemoved = fault.New(fault.Conflict, "series_removed", "a series was removed; name it by its key")
)

// Prepare finds or assigns the numbers of keys, without changing the catalog. Evicted series must be loaded first. keys
// has no duplicates; numbers, which may be nil, are those of outbound.Columns. The catalog never refers to the memory
// of keys. scratch is a plan to reuse, or nil.
//
// Errors are those of outbound.ShardWriter: Unprocessable (series_limit) with an outbound.RejectedSeriesError if some
// new series exceed a limit, Conflict (series_removed) for the number of a removed or ended series, Corrupt for a
// number that no series ever had. A key that is not canonical is Invalid.
func (c *Catalog) Prepare(keys []string, numbers []uint32, limits outbound.SeriesLimits, scratch *Plan) (*Plan, error) {
	p := scratch
	if p == nil {
		p = &Plan{}
	}
	p.ids, p.unknown, p.returning, p.created = p.ids[:0], p.unknown[:0], p.returning[:0], p.created[:0]
	for i, key := range keys {
		if numbers != nil && numbers[i] > 0 {
			id := SeriesID(numbers[i] - 1)
			if !c.content.series.Has(uint32(id)) || c.IsEnded(id) {
				return nil, c.missing(id)
			}
			p.ids = append(p.ids, id)
			continue
		}
		id, ok := c.find(key)
		if !ok {
			p.unknown = append(p.unknown, i)
		} else if c.IsEnded(id) {
			p.returning = append(p.returning, i)
		}
		p.ids = append(p.ids, id)
	}
	if len(p.unknown)+len(p.returning) == 0 {
		return p, nil
	}
	return p, c.plan(p, keys, limits)
}

// missing returns the error for a number that no active series has.
func (c *Catalog) missing(id SeriesID) error {
	if int64(id) < int64(c.Len()) {
		return errRemoved
	}
	return errNumber
}

// returningFactor multiplies the limits for returning series. A wrong clock can end all series of a full shard, and new
// ones can fill it before they return.
const returningFactor = 2

// plan checks the limits, first for the returning series, and numbers the new ones.
func (c *Catalog) plan(p *Plan, keys []string, limits outbound.SeriesLimits) error {
	if limits.Shard == 0 {
		limits.Shard = c.seriesMax
	}
	var rejected []uint32
	clear(p.perName)
	active := c.Active()
	admit := func(i int, name metric.Metric, factor int) bool {
		if active/factor >= limits.Shard || limits.Metric > 0 && !c.fits(p, name, factor*limits.Metric) {
			rejected = append(rejected, uint32(i))
			return false
		}
		active++
		return true
	}
	for _, i := range p.returning {
		admit(i, c.content.name(c.metricOf(p.ids[i])), returningFactor)
	}
	for _, i := range p.unknown {
		name, err := checkKey(keys[i])
		if err != nil {
			return err
		}
		if admit(i, name, 1) {
			p.ids[i] = SeriesID(c.Len() + len(p.created))
			p.created = append(p.created, newSeries{name, keys[i]})
		}
	}
	if int64(c.Len())+int64(len(p.created)) > math.MaxUint32 {
		rejected = nil
		for _, i := range p.unknown {
			rejected = append(rejected, uint32(i))
		}
	}
	if len(rejected) > 0 {
		slices.Sort(rejected)
		return errLimit.WithCause(&outbound.RejectedSeriesError{Keys: rejected})
	}
	return nil
}

// fits counts another new series of a metric, and reports whether it is within the limit.
func (c *Catalog) fits(p *Plan, name metric.Metric, limit int) bool {
	active := 0
	if id, known := c.findMetric(name.String()); known {
		active = c.metric(id).active()
	}
	if active+p.perName[name.String()] >= limit {
		return false
	}
	if p.perName == nil {
		p.perName = map[string]int{}
	}
	p.perName[name.String()]++
	return true
}

// Find returns the series of the catalog with a key, active or ended.
func (c *Catalog) Find(key string) (SeriesID, bool) { return c.find(key) }

// Number sets numbers[i] to the ID of the active series with keys[i] plus one, or to 0 if there is no such series.
func (c *Catalog) Number(keys []string, numbers []uint32) {
	for i, key := range keys {
		numbers[i] = 0
		if id, ok := c.find(key); ok && !c.IsEnded(id) {
			numbers[i] = uint32(id) + 1
		}
	}
}

// IDs returns the numbers of the keys, in the order given to Prepare.
func (p *Plan) IDs() []SeriesID { return p.ids }

// Define adds the plan's new series, and returns the ended ones, which it makes active again. The catalog must not have
// changed since Prepare.
func (c *Catalog) Define(p *Plan) (returned []SeriesID) {
	for _, i := range p.returning {
		c.activate(p.ids[i])
		returned = append(returned, p.ids[i])
	}
	if len(p.created) == 0 {
		return returned
	}
	for _, series := range p.created {
		c.add(series.key)
	}
	clear(p.created)
	clear(p.perName)
	c.refreshList()
	return returned
}

// refreshList makes Series return all current series.
func (c *Catalog) refreshList() {
	now := c.content
	c.list = List{content: &now}
}

// Observe records a sample of id, which is later in the log than all earlier ones. It becomes the newest unless another
// one has a later timestamp, or it lies before the cut-off.
func (c *Catalog) Observe(id SeriesID, at int64, value float64) {
	n := c.newest.At(uint32(id))
	if at < n.at {
		return
	}
	if !n.isSet() {
		m := c.metric(c.metricOf(id))
		if at < m.cutoff {
			return
		}
		m.live++
		c.live++
		c.ended.activeFrom = min(c.ended.activeFrom, at)
	}
	*n = newest{at: at, value: value}
}

// Forget removes the newest sample of id: the series then has no samples.
func (c *Catalog) Forget(id SeriesID) {
	if n := c.newest.At(uint32(id)); n.isSet() {
		c.metric(c.metricOf(id)).live--
		c.live--
		*n = newest{at: noSample}
	}
}

// SetCutoffs sets the cut-offs of all metrics, including future ones, and forgets series that have only older samples.
// If any cut-off is lowered, it returns the previous cut-offs by metric, with TimestampMin for those that were not
// lowered. Otherwise it returns nil.
func (c *Catalog) SetCutoffs(of func(metric.Metric) int64) (lowered []int64) {
	c.cutoffOf = of
	c.byMetric.Each(func(i uint32, m *metricEntry) {
		before := m.cutoff
		m.cutoff = of(c.content.name(MetricID(i)))
		if m.cutoff < before {
			if lowered == nil {
				lowered = slices.Repeat([]int64{int64(metric.TimestampMin)}, c.byMetric.Len())
			}
			lowered[i] = before
		}
		if m.cutoff <= before {
			return
		}
		for _, id := range m.series {
			if n := c.newest.At(uint32(id)); n.isSet() && n.at < m.cutoff {
				c.Forget(id)
			}
		}
	})
	return lowered
}

func (c *Catalog) newCutoff(name metric.Metric) int64 {
	if c.cutoffOf == nil {
		return int64(metric.TimestampMin)
	}
	return c.cutoffOf(name)
}

// Cutoff returns a metric's cut-off: samples before it are ignored.
func (c *Catalog) Cutoff(id MetricID) int64 { return c.metric(id).cutoff }

// Cutoffs returns the cut-offs of all metrics, by metric number. Removed metrics have TimestampMax: what is left of
// their samples is hidden.
func (c *Catalog) Cutoffs() []int64 {
	cutoffs := slices.Repeat([]int64{int64(metric.TimestampMax)}, c.byMetric.Len())
	c.byMetric.Each(func(i uint32, m *metricEntry) { cutoffs[i] = m.cutoff })
	return cutoffs
}

// PlannedCutoff returns the cut-off for a key of a plan that is not yet defined. key is its index in the keys given to
// Prepare.
func (c *Catalog) PlannedCutoff(p *Plan, key uint32) int64 {
	id := p.ids[key]
	if int(id) < c.Len() {
		return c.metric(c.metricOf(id)).cutoff
	}
	name := p.created[int(id)-c.Len()].name
	if known, _, ok := c.Metric(name); ok {
		return c.metric(known).cutoff
	}
	return c.newCutoff(name)
}

// PlannedName returns the metric of a key of a plan, see PlannedCutoff.
func (c *Catalog) PlannedName(p *Plan, key uint32) metric.Metric {
	id := p.ids[key]
	if int(id) < c.Len() {
		return c.content.name(c.metricOf(id))
	}
	return p.created[int(id)-c.Len()].name
}

// Index returns the index of a metric's series.
func (c *Catalog) Index(id MetricID) *Index { return c.metric(id).index }

// WantedIndexes returns the metrics whose index needs to be rebuilt; see Index.Wanted.
func (c *Catalog) WantedIndexes() (names []metric.Metric) {
	c.byMetric.Each(func(i uint32, m *metricEntry) {
		if m.index.Wanted() {
			names = append(names, c.content.name(MetricID(i)))
		}
	})
	return names
}

// LargestMetric returns the metric with most active series, and their number.
func (c *Catalog) LargestMetric() (name metric.Metric, series int) {
	if c.largest.series == 0 {
		return metric.Metric{}, 0
	}
	return c.content.name(c.largest.metric), c.largest.series
}

// RankMetrics returns every metric that has active series, with their number.
func (c *Catalog) RankMetrics() []metric.Ranked {
	all := make([]metric.Ranked, 0, c.byMetric.Len())
	c.byMetric.Each(func(i uint32, m *metricEntry) {
		if m.active() > 0 {
			all = append(all, metric.Ranked{Name: c.content.name(MetricID(i)).String(), Count: m.active()})
		}
	})
	return all
}

// RankTags returns every tag key with its number of distinct values.
func (c *Catalog) RankTags() []metric.Ranked {
	all := make([]metric.Ranked, 0, len(c.tagKeys))
	for _, key := range c.tagKeys {
		all = append(all, metric.Ranked{Name: key.text, Count: key.values})
	}
	return all
}

// EachLive calls use for every metric that has live series. It passes all of the metric's series in ascending order;
// use must not modify them.
func (c *Catalog) EachLive(use func(id MetricID, series []SeriesID)) {
	c.byMetric.Each(func(i uint32, m *metricEntry) {
		if m.live > 0 {
			use(MetricID(i), m.series)
		}
	})
}

// MetricsAfter returns the names of the metrics with a series whose newest sample is after a time.
func (c *Catalog) MetricsAfter(at int64) (names []metric.Metric) {
	found := make([]bool, c.byMetric.Len())
	c.EachEvicted(func(id MetricID, e Evicted) {
		if e.Newest > at {
			found[id] = true
			names = append(names, c.content.name(id))
		}
	})
	c.newest.Each(func(i uint32, n *newest) {
		if n.at <= at {
			return
		}
		if id := c.metricOf(SeriesID(i)); !found[id] {
			found[id] = true
			names = append(names, c.content.name(id))
		}
	})
	return names
}

// Live returns the number of a metric's series with samples, including evicted ones.
func (c *Catalog) Live(id MetricID) int { return c.metric(id).live + c.metric(id).evicted.Count }

// LiveSeries returns the number of the catalog's series with samples.
func (c *Catalog) LiveSeries() int { return c.live }

// Newest returns the newest sample of id, and whether there is one. The series may have been removed. Of several with
// one timestamp it is the last in the log.
func (c *Catalog) Newest(id SeriesID) (at int64, value float64, ok bool) {
	if !c.newest.Has(uint32(id)) {
		return 0, 0, false
	}
	n := c.newest.At(uint32(id))
	return n.at, n.value, n.isSet()
}

// Len returns the ID that the next new series will get.
func (c *Catalog) Len() int { return c.content.series.Len() }

// Stored returns the number of series.
func (c *Catalog) Stored() int { return c.content.stored }

// Bytes estimates the memory in use.
func (c *Catalog) Bytes() int64 { return c.bytes }

// Metric returns a metric's number and its series, ascending, including those without samples. Callers must not change
// them. ok is false if the metric never had a series.
func (c *Catalog) Metric(name metric.Metric) (id MetricID, series []SeriesID, ok bool) {
	id, ok = c.findMetric(name.String())
	if !ok {
		return 0, nil, false
	}
	return id, c.metric(id).series, true
}

// Series returns the list of all series so far.
func (c *Catalog) Series() List { return c.list }

func (c *Catalog) metric(id MetricID) *metricEntry { return c.byMetric.At(uint32(id)) }

func (c *Catalog) metricOf(id SeriesID) MetricID { return c.content.series.At(uint32(id)).metric }
