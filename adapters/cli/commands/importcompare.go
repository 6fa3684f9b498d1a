package commands

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// importLimits bounds how much of an import is in memory at once. Tests lower the limits.
var importLimits = struct {
	batch   int // samples per request
	page    int // stored samples per page
	segment int // stored samples compared at once, 16 bytes each; the file is reread for each segment
}{10_000, 200_000, 3_000_000}

// comparison records which samples of a file are already stored.
type comparison struct {
	before  map[string]int // stored samples per metric in the file's time range
	stored  []uint64       // one bit per sample of the file; nil if none is stored
	same    int            // number of bits set
	differs int            // other samples whose series has a different value at their time

	replacement *replacement // nil if the file's samples are added to the stored ones
	replaced    int          // stored samples that the file's replace
}

// mark notes that a sample is stored.
func (c *comparison) mark(index int) {
	c.stored[index/64] |= 1 << (index % 64)
	c.same++
}

// has reports whether a sample is stored.
func (c *comparison) has(index int) bool {
	return c.stored != nil && c.stored[index/64]&(1<<(index%64)) != 0
}

// storedSample is a sample that the server has.
type storedSample struct {
	key   uint64 // hash of its series and timestamp; see sampleKey
	value float64
}

// sampleKey hashes a sample's series and timestamp. A collision occurs in one of millions of imports.
func sampleKey(one metric.Sample) uint64 {
	h := one.Series().KeyHash() ^ uint64(one.Timestamp())*0x9e3779b97f4a7c15
	h = (h ^ h>>32) * 0xd6e8feb86659fd93
	return h ^ h>>32
}

func (h storedSample) compare(other storedSample) int {
	return cmp.Or(cmp.Compare(h.key, other.key), cmp.Compare(h.value, other.value))
}

// segment is a subset of the stored samples: all samples of some metrics, each within a time range.
type segment struct {
	samples []storedSample
	later   []storedSample                 // at the last page's final timestamp, which continues on the next page
	spans   map[string][2]metric.Timestamp // end exclusive
}

// compare fetches the stored samples of the file's metrics and time range, and looks up each sample of the file in
// them. Duplicates match as often as they are stored. r is nil unless the file replaces samples.
func (s *session) compare(ctx context.Context, in *input, found *survey, r *replacement) (*comparison, error) {
	c := &comparison{replacement: r}
	var err error
	if c.before, err = s.countEach(ctx, found); err != nil {
		return nil, err
	}
	p, total := segment{spans: map[string][2]metric.Timestamp{}}, 0
	for _, count := range c.before {
		total += count
	}
	p.samples = make([]storedSample, 0, min(total, importLimits.segment+importLimits.page))
	for _, name := range slices.Sorted(maps.Keys(c.before)) {
		of := found.metrics[name]
		query := url.Values{"metric": {name}, "from": {of.from.String()}, "to": {of.to.String()}}
		from, last := of.from, of.from
		if err := s.EachPage(ctx, query, importLimits.page, func(page client.Page) error {
			until, err := p.add(page, in.json)
			if err == nil && page.Next != "" && len(p.samples) >= importLimits.segment && until > last {
				// otherwise p also has samples at this page's final timestamp
				p.spans[name] = [2]metric.Timestamp{from, until}
				err = c.match(ctx, in, found, &p)
				from = until
			}
			p.samples, last = append(p.samples, p.later...), until
			return err
		}); err != nil {
			return nil, err
		}
		p.spans[name] = [2]metric.Timestamp{from, of.to + 1}
	}
	return c, c.match(ctx, in, found, &p)
}

// countEach returns the number of stored samples per metric in the file's time range, omitting metrics without any.
func (s *session) countEach(ctx context.Context, found *survey) (map[string]int, error) {
	from := metric.TimestampMax
	for _, of := range found.metrics {
		from = min(from, of.from)
	}
	names, err := s.metricNamesFrom(ctx, from.String())
	if err != nil {
		return nil, err
	}
	stored, counts := map[string]bool{}, map[string]int{}
	for _, name := range names {
		stored[name] = true
	}
	for name, of := range found.metrics {
		if len(names) < listedMax && !stored[name] {
			continue
		}
		count, err := s.countSamples(ctx, name, url.Values{"from": {of.from.String()}, "to": {of.to.String()}})
		if err != nil && fault.KindOf(err) != fault.NotFound {
			return nil, err
		}
		if count > 0 {
			counts[name] = count
		}
	}
	return counts, nil
}

// add adds a page of samples, and returns the start time of the next page.
func (p *segment) add(page client.Page, decode samplefile.Decoder) (until metric.Timestamp, _ error) {
	p.later, until = p.later[:0], metric.TimestampMax
	if page.Next != "" {
		micros, _, _ := strings.Cut(page.Next, "_")
		at, _ := strconv.ParseInt(micros, 10, 64) // 0 only delays the comparison
		until = metric.Timestamp(at)
	}
	lines := bufio.NewReaderSize(page.Body, 64<<10)
	for {
		line, err := lines.ReadSlice('\n')
		if errors.Is(err, io.EOF) {
			return until, nil
		}
		if err != nil {
			return 0, err
		}
		if len(line) == 1 {
			continue
		}
		samples, _, err := decode(line)
		if err != nil {
			return 0, err
		}
		for _, one := range samples {
			at := one.At(0)
			if h := (storedSample{sampleKey(at), at.Value()}); at.Timestamp() >= until {
				p.later = append(p.later, h)
			} else {
				p.samples = append(p.samples, h)
			}
		}
	}
}

// rowIterator visits rows of a file, with their index and sampleKey.
type rowIterator func(visit func(index int, one samplefile.Sample, key uint64) error) error

// match marks the samples of the file that are in p, and empties p.
func (c *comparison) match(ctx context.Context, in *input, found *survey, p *segment) error {
	if len(p.samples) == 0 {
		return nil
	}
	if c.stored == nil {
		c.stored = make([]uint64, found.samples/64+1)
	}
	slices.SortFunc(p.samples, storedSample.compare)
	defer func() {
		p.samples = p.samples[:0]
		clear(p.spans)
	}()
	// The rows at whose series and timestamp p has samples.
	rows := func(visit func(int, samplefile.Sample, uint64) error) error {
		return in.each(func(index int, one samplefile.Sample) error {
			at := one.At(0)
			span, within := p.spans[at.Series().Name().String()]
			if !within || at.Timestamp() < span[0] || at.Timestamp() >= span[1] || found.isExpired(at) {
				return nil
			}
			key := sampleKey(at)
			if _, stored := firstWithKey(p.samples, key); !stored || ctx.Err() != nil {
				return ctx.Err()
			}
			return visit(index, one, key)
		})
	}
	if c.replacement != nil {
		return c.replacement.match(ctx, c, rows, p)
	}
	return c.matchValues(in.earlier, rows, p)
}

// matchValues marks one row for each sample of p with its key and value, unless an earlier row accounts for it.
func (c *comparison) matchValues(earlier, rows rowIterator, p *segment) error {
	met := make([]uint64, len(p.samples)/64+1) // which of them were matched
	claim := func(one samplefile.Sample, key uint64) (same, other bool) {
		for i, _ := firstWithKey(p.samples, key); i < len(p.samples) && p.samples[i].key == key; i++ {
			if met[i/64]&(1<<(i%64)) != 0 {
				continue
			}
			if p.samples[i].value == one.At(0).Value() {
				met[i/64] |= 1 << (i % 64)
				return true, false
			}
			other = true
		}
		return false, other
	}
	if err := earlier(func(_ int, one samplefile.Sample, key uint64) error {
		claim(one, key)
		return nil
	}); err != nil {
		return err
	}
	return rows(func(index int, one samplefile.Sample, key uint64) error {
		if same, other := claim(one, key); same {
			c.mark(index)
		} else if other {
			c.differs++
		}
		return nil
	})
}

// firstWithKey searches samples that are sorted by key.
func firstWithKey(samples []storedSample, key uint64) (index int, found bool) {
	return slices.BinarySearchFunc(samples, key, func(s storedSample, key uint64) int {
		return cmp.Compare(s.key, key)
	})
}

// withKey returns the samples that have a key, of samples that are sorted by key.
func withKey(samples []storedSample, key uint64) []storedSample {
	start, _ := firstWithKey(samples, key)
	end := start
	for end < len(samples) && samples[end].key == key {
		end++
	}
	return samples[start:end]
}
