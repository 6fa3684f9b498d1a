package catalog

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"math"
	"slices"
	"strings"
)

// Row is an ended series as a file stores it.
type Row struct {
	ID     SeriesID
	Metric MetricID
	Key    string
	First  int64   // no sample is older
	Last   int64   // time of the newest sample
	Value  float64 // of that sample
}

// Ended is an ended series that is still in the catalog.
type Ended struct {
	ID         SeriesID
	Last       int64
	Value      float64
	Generation uint64 // in which it ended or last changed; 0 if it is as Load found it
}

// Evicted summarizes the ended series of a metric that are not in the catalog. All of them have samples. Equal
// summaries of one metric stand for the same rows: Load lowers Count, and every other change raises Version.
type Evicted struct {
	Count          int
	Oldest, Newest int64  // bounds of their newest samples
	Version        uint64 // changes when series are evicted or may have lost samples
}

func (e *Evicted) add(last int64) {
	if e.Count == 0 {
		e.Oldest, e.Newest = last, last
	}
	e.Count, e.Oldest, e.Newest = e.Count+1, min(e.Oldest, last), max(e.Newest, last)
	e.Version++
}

// Reaches reports whether one of the series may have a sample at or after a time.
func (e *Evicted) Reaches(from int64) bool { return e.Count > 0 && e.Newest >= from }

// endedSet has the state of the ended series.
type endedSet struct {
	resident   map[SeriesID]uint64 // those in the catalog, with Ended.Generation
	newest     int64               // none of resident has a later sample
	evicted    int                 // of all metrics
	activeFrom int64               // no active series has its newest sample before it
}

// IsEnded reports whether a series of the catalog has ended.
func (c *Catalog) IsEnded(id SeriesID) bool {
	if len(c.ended.resident) == 0 || c.newest.At(uint32(id)).at > c.ended.newest {
		return false // Nearly every write ends here, without the map.
	}
	_, ended := c.ended.resident[id]
	return ended
}

// Active returns the number of series that have not ended, including empty ones.
func (c *Catalog) Active() int { return c.content.stored - len(c.ended.resident) }

// CountEnded returns the number of ended series, evicted or not.
func (c *Catalog) CountEnded() int { return len(c.ended.resident) + c.ended.evicted }

// CountEvicted returns the number of ended series that are not in the catalog.
func (c *Catalog) CountEvicted() int { return c.ended.evicted }

// Ending is a planned end of series.
type Ending struct {
	IDs        []SeriesID // ascending
	scanned    bool
	activeFrom int64 // of the remaining series, if scanned
}

// PlanEnding selects the active series whose newest sample is before a time: up to most, those with the lowest IDs.
func (c *Catalog) PlanEnding(before int64, most int) Ending {
	if most <= 0 || before <= c.ended.activeFrom {
		return Ending{}
	}
	e := Ending{scanned: true, activeFrom: math.MaxInt64}
	c.newest.Each(func(id uint32, n *newest) {
		switch {
		case !n.isSet() || c.IsEnded(SeriesID(id)):
		case n.at < before && len(e.IDs) < most:
			e.IDs = append(e.IDs, SeriesID(id))
		default:
			e.activeFrom = min(e.activeFrom, n.at)
		}
	})
	return e
}

// End ends series in a generation. The catalog must not have changed since PlanEnding.
func (c *Catalog) End(e Ending, generation uint64) {
	if e.scanned {
		c.ended.activeFrom = e.activeFrom
	}
	if len(e.IDs) == 0 {
		return
	}
	for _, id := range e.IDs {
		c.MarkEnded(id, generation)
	}
	c.findLargest()
}

// MarkEnded ends one series, which must have a sample. If it has ended already, it only gets the new generation.
func (c *Catalog) MarkEnded(id SeriesID, generation uint64) {
	if len(c.ended.resident) == 0 {
		c.ended.resident, c.ended.newest = map[SeriesID]uint64{}, math.MinInt64
	}
	if _, again := c.ended.resident[id]; !again {
		c.metric(c.metricOf(id)).ended++
	}
	c.ended.resident[id] = generation
	c.ended.newest = max(c.ended.newest, c.newest.At(uint32(id)).at)
}

// activate makes an ended series of the catalog active again.
func (c *Catalog) activate(id SeriesID) {
	delete(c.ended.resident, id)
	m := c.metric(c.metricOf(id))
	m.ended--
	c.largest.offer(c.metricOf(id), m.active())
	c.ended.activeFrom = min(c.ended.activeFrom, c.newest.At(uint32(id)).at)
}

// EndedSeries returns the ended series of the catalog, in no particular order.
func (c *Catalog) EndedSeries() []Ended {
	all := make([]Ended, 0, len(c.ended.resident))
	for id, generation := range c.ended.resident {
		n := c.newest.At(uint32(id))
		all = append(all, Ended{ID: id, Last: n.at, Value: n.value, Generation: generation})
	}
	return all
}

// Evicted returns the summary of a metric's evicted series.
func (c *Catalog) Evicted(id MetricID) Evicted { return c.metric(id).evicted }

// EachEvicted calls use for every metric with evicted series.
func (c *Catalog) EachEvicted(use func(id MetricID, e Evicted)) {
	if c.ended.evicted == 0 {
		return
	}
	c.byMetric.Each(func(id uint32, m *metricEntry) {
		if m.evicted.Count > 0 {
			use(MetricID(id), m.evicted)
		}
	})
}

// DeleteEvicted records that a metric's samples from from to to were deleted, which left count of its evicted series
// empty. No other one may have lost its newest sample.
func (c *Catalog) DeleteEvicted(id MetricID, from, to int64, count int) {
	e := &c.metric(id).evicted
	if e.Count == 0 {
		return
	}
	e.Count -= count
	c.ended.evicted -= count
	e.Version++
	if from <= e.Oldest {
		e.Oldest = max(e.Oldest, to+1)
	}
	if to >= e.Newest {
		e.Newest = min(e.Newest, from-1)
	}
}

// DeleteSomeEvicted is DeleteEvicted for a deletion of only some series, which does not narrow the bounds.
func (c *Catalog) DeleteSomeEvicted(id MetricID, count int) {
	e := &c.metric(id).evicted
	e.Count -= count
	c.ended.evicted -= count
	e.Version++
}

// Load adds evicted series to the catalog again, still ended. It sorts rows. After an error the catalog must not be
// used.
func (c *Catalog) Load(rows []Row) error {
	if err := c.Insert(rows); err != nil {
		return err
	}
	for _, row := range rows {
		m := c.metric(row.Metric)
		m.evicted.Count--
		m.live++
		*c.newest.At(uint32(row.ID)) = newest{at: row.Last, value: row.Value}
		c.MarkEnded(row.ID, 0)
	}
	c.ended.evicted -= len(rows)
	c.live += len(rows)
	return nil
}

// Insert adds series without samples under IDs that were assigned before, and that the catalog does not have. Lists in
// use do not change. It sorts rows. After an error the catalog must not be used.
func (c *Catalog) Insert(rows []Row) error {
	if len(rows) == 0 {
		return nil
	}
	slices.SortFunc(rows, func(a, b Row) int { return cmp.Compare(a.ID, b.ID) })
	ids, entries := make([]uint32, len(rows)), make([]entry, len(rows))
	added := map[MetricID][]SeriesID{}
	for i, row := range rows {
		_, known := c.find(row.Key)
		if known || int64(row.ID) >= int64(c.Len()) || c.content.series.Has(uint32(row.ID)) ||
			i > 0 && rows[i-1].ID == row.ID {
			return fmt.Errorf("series %d is defined twice", row.ID)
		}
		e, err := c.internKey(row.Key)
		if err != nil {
			return fmt.Errorf("series %d: %w", row.ID, err)
		}
		if e.metric != row.Metric {
			return fmt.Errorf("series %d has metric %d instead of %d", row.ID, row.Metric, e.metric)
		}
		ids[i], entries[i] = uint32(row.ID), e
		added[e.metric] = append(added[e.metric], row.ID)
	}
	c.content.series = c.content.series.with(ids, func(i int) entry { return entries[i] })
	c.newest = c.newest.with(ids, func(int) newest { return newest{at: noSample} })
	for i, row := range rows {
		c.ids.add(maphash.String(c.seed, row.Key), ids[i])
		c.bytes += int64(seriesBytes + seriesTagBytes*len(c.content.set(entries[i].set)))
	}
	for id, series := range added {
		m := c.metric(id)
		m.series, m.index = Union(m.series, series), m.index.with(series)
	}
	c.content.stored += len(rows)
	c.refreshList()
	return nil
}

// Union returns the IDs of a and b in a new slice, each once. All three are ascending.
func Union(a, b []SeriesID) []SeriesID {
	if len(b) > len(a) {
		a, b = b, a
	}
	all := make([]SeriesID, 0, len(a)+len(b))
	for _, id := range b {
		n, both := slices.BinarySearch(a, id)
		all, a = append(all, a[:n]...), a[n:]
		if !both {
			all = append(all, id)
		}
	}
	return append(all, a...)
}

// Without returns the IDs of all that some lacks, in a new slice. All three are ascending.
func Without(all, some []SeriesID) []SeriesID {
	left := make([]SeriesID, 0, len(all))
	for len(all) > 0 && len(some) > 0 {
		if all[0] > some[0] {
			n, _ := slices.BinarySearch(some, all[0])
			some = some[n:]
			continue
		}
		n, both := slices.BinarySearch(all, some[0])
		left, all = append(left, all[:n]...), all[n:]
		if both {
			all = all[1:]
		}
	}
	return append(left, all...)
}

// MayHaveEvicted reports whether the metric of a key has evicted series that may have a sample at or after a time.
func (c *Catalog) MayHaveEvicted(key string, from int64) bool {
	name, _, _ := strings.Cut(key, "{")
	if strings.Contains(name, `\`) {
		return c.ended.evicted > 0 // The name is escaped.
	}
	id, known := c.findMetric(name)
	return known && c.metric(id).evicted.Reaches(from)
}
