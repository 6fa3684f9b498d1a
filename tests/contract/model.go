package contract

import (
	"cmp"
	"encoding/binary"
	"maps"
	"math"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/raftmetrics/raftmetrics/adapters/storage/daysum"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// operation is an entry of a shard's log in the reference. One of its fields is set.
type operation struct {
	samples []sample
	replace bool // the samples replace
	events  bool // also those with event IDs
	ties    bool // but not their predecessor in samples
	drop    bool // samples before a cut-off are dropped
	delete  *outbound.Deletion
	retain  *metric.Cutoffs
	bound   *archive.Boundary
	end     *outbound.Ending
	remove  bool // series without samples are removed
}

// content is the expected content after a log: a plain list in log order, which every operation scans.
type content struct {
	samples  []sample
	cutoffs  []metric.Cutoffs // all of the newest epoch
	boundary archive.Boundary
	numbers  map[string]uint32 // of the series, by key, as outbound.ShardWriter has them
	ended    map[string]bool   // the keys of the ended ones among them
	last     uint32            // the greatest number that was ever given
}

func contentOf(log []operation) *content {
	c := &content{numbers: map[string]uint32{}, ended: map[string]bool{}, boundary: archive.Unbounded()}
	for _, o := range log {
		c.apply(o)
	}
	return c
}

func (c *content) apply(o operation) {
	defer c.removeEmptyEnded()
	switch {
	case o.end != nil:
		for _, key := range c.idle(*o.end) {
			c.ended[key] = true
		}
	case o.remove:
		maps.DeleteFunc(c.numbers, func(key string, _ uint32) bool { return !c.has(key) })
	case o.delete != nil:
		c.samples = slices.DeleteFunc(c.samples, func(s sample) bool {
			return slices.Contains(o.delete.Metrics(), s.series.Name()) && o.delete.Matchers.Match(s.series.Tags()) &&
				(len(o.delete.Keys) == 0 || slices.Contains(o.delete.Keys, s.series.Key())) &&
				o.delete.Range.Contains(metric.Timestamp(s.at))
		})
	case o.bound != nil:
		c.boundary = c.boundary.With(*o.bound)
		c.samples = slices.DeleteFunc(c.samples, func(s sample) bool {
			return s.at < int64(c.boundary.Cutoff()) && !s.series.IsClusterState()
		})
	case o.retain != nil:
		if o.retain.Epoch < c.epoch() {
			return
		}
		if o.retain.Epoch > c.epoch() {
			c.cutoffs = nil
		}
		c.cutoffs = append(c.cutoffs, *o.retain)
		c.samples = slices.DeleteFunc(c.samples, c.expired)
	case !c.rejects(o):
		for i, s := range o.samples {
			tie := i > 0 && o.samples[i-1].at == s.at && o.samples[i-1].series.Key() == s.series.Key()
			delete(c.ended, s.series.Key())
			if c.numbers[s.series.Key()] == 0 {
				c.last++
				c.numbers[s.series.Key()] = c.last
			}
			if !c.expired(s) {
				if o.replace && (!o.ties || !tie) {
					c.removeReplaced(s, o)
				}
				c.samples = append(c.samples, s)
			}
		}
	}
}

// removeEmptyEnded removes the ended series without samples.
func (c *content) removeEmptyEnded() {
	for key := range c.ended {
		if !c.has(key) {
			delete(c.ended, key)
			delete(c.numbers, key)
		}
	}
}

// idle returns the keys of the series that e ends.
func (c *content) idle(e outbound.Ending) (keys []string) {
	for key := range c.numbers {
		if newest, ok := c.newest(key); ok && newest.at < int64(e.Before) && !c.ended[key] {
			keys = append(keys, key)
		}
	}
	slices.SortFunc(keys, func(a, b string) int { return cmp.Compare(c.numbers[a], c.numbers[b]) })
	return keys[:max(0, min(len(keys), e.Limit-len(c.ended)))]
}

// newest returns the newest sample of a series, and whether there is one.
func (c *content) newest(key string) (newest sample, ok bool) {
	for _, s := range c.samples {
		if s.series.Key() == key && (!ok || s.at >= newest.at) {
			newest, ok = s, true
		}
	}
	return newest, ok
}

// has reports whether a series has samples.
func (c *content) has(key string) bool {
	return slices.ContainsFunc(c.samples, func(s sample) bool { return s.series.Key() == key })
}

// empty returns the number of series without samples.
func (c *content) empty() (n int) {
	for key := range c.numbers {
		if !c.has(key) {
			n++
		}
	}
	return n
}

// epoch returns the epoch of the current cut-offs.
func (c *content) epoch() uint64 {
	if len(c.cutoffs) == 0 {
		return 0
	}
	return c.cutoffs[0].Epoch
}

// rejects reports whether storage must reject what o appends.
func (c *content) rejects(o operation) bool {
	return !o.drop && slices.ContainsFunc(o.samples, c.expired) || slices.ContainsFunc(o.samples, c.closed)
}

// closed reports whether a sample is of a closed day.
func (c *content) closed(s sample) bool {
	return s.at < int64(c.boundary.Closed) && !s.series.IsClusterState()
}

// expired reports whether any cut-offs of the newest epoch forget s.
func (c *content) expired(s sample) bool {
	return slices.ContainsFunc(c.cutoffs, func(k metric.Cutoffs) bool {
		return metric.Timestamp(s.at) < k.Of(s.series.Name())
	})
}

func (c *content) removeReplaced(by sample, o operation) {
	followsID := false
	c.samples = slices.DeleteFunc(c.samples, func(s sample) bool {
		isEvent := followsID || metric.IsEventIDPart(s.value)
		followsID = metric.IsEventIDPart(s.value)
		return s.at == by.at && s.series.Key() == by.series.Key() && (o.events || !isEvent)
	})
}

// knows reports whether one of the metrics has a series with samples.
func (c *content) knows(names []metric.Metric) bool {
	return slices.ContainsFunc(c.samples, func(s sample) bool { return slices.Contains(names, s.series.Name()) })
}

// digestByDay returns the digest by day of samples. It hashes each series and day in one piece, as package daysum
// describes it.
func digestByDay(samples []sample) outbound.ContentDigest {
	type seriesDay struct {
		key string
		day archive.Day
	}
	byTime := slices.Clone(samples)
	slices.SortStableFunc(byTime, func(a, b sample) int { return cmp.Compare(a.at, b.at) })
	encoded := map[seriesDay][]byte{}
	for _, s := range byTime {
		of := seriesDay{key: s.series.Key(), day: archive.DayOf(metric.Timestamp(s.at))}
		if encoded[of] == nil {
			encoded[of] = append(binary.LittleEndian.AppendUint64(nil, uint64(len(of.key))), of.key...)
		}
		bits := math.Float64bits(s.value)
		if s.value == 0 {
			bits = 0
		}
		encoded[of] = binary.LittleEndian.AppendUint64(encoded[of], uint64(s.at))
		encoded[of] = binary.LittleEndian.AppendUint64(encoded[of], bits)
	}
	sums := daysum.Sums{}
	for of, content := range encoded {
		sums.Add(of.day, xxhash.Sum64(content))
	}
	return sums.Digest()
}

// list evaluates l over samples.
func list(l metric.Listing, samples []sample) []string {
	var all []string
	newest, begun := map[string]int64{}, map[string]bool{}
	for _, s := range samples {
		if l.Before() == 0 || s.at < int64(l.Before()) {
			begun[s.series.Key()] = true
		}
		if at, known := newest[s.series.Key()]; !known || s.at > at {
			newest[s.series.Key()] = s.at
		}
	}
	for _, s := range samples {
		if !l.Covers(s.series.Name()) || !l.Matchers().Match(s.series.Tags()) ||
			!l.MatchesSince(metric.Timestamp(newest[s.series.Key()])) {
			continue
		}
		if !begun[s.series.Key()] {
			continue
		}
		switch l.Kind() {
		case metric.ListSeries:
			if l.Metric().IsZero() || s.series.Key() > l.After() {
				all = append(all, s.series.Key())
			}
		case metric.ListMetrics:
			all = append(all, s.series.Name().String())
		case metric.ListTagKeys:
			for _, tag := range s.series.Tags().All() {
				all = append(all, tag.Key)
			}
		case metric.ListTagValues:
			if value, ok := s.series.Tags().Get(l.Key()); ok {
				all = append(all, value)
			}
		case metric.RankMetrics, metric.RankTags, metric.RankTagValues: // rankings are not lists of strings
		}
	}
	slices.Sort(all)
	all = slices.Compact(all)
	return all[:min(len(all), l.Limit()+1)]
}
