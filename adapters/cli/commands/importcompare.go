package commands

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// parts are how much of an import is in memory at once. Tests make them small.
var parts = struct {
	batch int // samples of a request
	page  int // stored samples that are asked for at once
	held  int // stored samples that are compared at once, in 16 bytes each; the file is read again for each such part
}{10_000, 200_000, 3_000_000}

// comparison says which samples of a file are stored.
type comparison struct {
	before  map[string]int // how many samples each metric had in the file's time
	stored  []uint64       // a bit for each sample of the file; nil if there are none
	same    int            // how many these are
	differs int            // how many others have a time at which their series has another value
}

// has reports whether a sample is stored.
func (c *comparison) has(index int) bool {
	return c.stored != nil && c.stored[index/64]&(1<<(index%64)) != 0
}

// held is a stored sample.
type held struct {
	moment uint64 // a hash of its series and time, as momentOf returns it
	value  float64
}

// momentOf returns a hash that no two series and times of an import share, but for one import in millions.
func momentOf(one metric.Sample) uint64 {
	h := one.Series().KeyHash() ^ uint64(one.Timestamp())*0x9e3779b97f4a7c15
	h = (h ^ h>>32) * 0xd6e8feb86659fd93
	return h ^ h>>32
}

func (h held) compare(other held) int {
	return cmp.Or(cmp.Compare(h.moment, other.moment), cmp.Compare(h.value, other.value))
}

// part is a part of what is stored: all samples of some metrics in a span of time each.
type part struct {
	samples []held
	later   []held                         // those at the end of the latest page, of whose time the next page has more
	spans   map[string][2]metric.Timestamp // without the end
}

// compare asks for what is stored of the file's metrics in the file's time, and looks each sample of the file up there. Equal
// samples count as often as they are stored.
func (s *session) compare(ctx context.Context, in *input, found *survey) (*comparison, error) {
	c := &comparison{}
	var err error
	if c.before, err = s.countEach(ctx, found); err != nil {
		return nil, err
	}
	p, total := part{spans: map[string][2]metric.Timestamp{}}, 0
	for _, count := range c.before {
		total += count
	}
	p.samples = make([]held, 0, min(total, parts.held+parts.page))
	for _, name := range slices.Sorted(maps.Keys(c.before)) {
		of := found.metrics[name]
		query := url.Values{"metric": {name}, "from": {of.from.String()}, "to": {of.to.String()}, "limit": {strconv.Itoa(parts.page)}}
		for from, last := of.from, of.from; ; {
			next, until, err := s.page(ctx, in.json, query, &p)
			if err != nil {
				return nil, err
			}
			if next != "" && len(p.samples) >= parts.held && until > last { // else p has some of the time at which this page ends, too
				p.spans[name] = [2]metric.Timestamp{from, until}
				if err := c.look(ctx, in, found, &p); err != nil {
					return nil, err
				}
				from = until
			}
			p.samples, last = append(p.samples, p.later...), until
			if next == "" {
				p.spans[name] = [2]metric.Timestamp{from, of.to + 1}
				break
			}
			query.Set("cursor", next)
		}
	}
	return c, c.look(ctx, in, found, &p)
}

// countEach returns how many samples the file's metrics have in the file's time, without those that have none.
func (s *session) countEach(ctx context.Context, found *survey) (map[string]int, error) {
	names, err := s.metricNames(ctx)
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

// page adds a page of samples to p. It returns the cursor of the next one, and the time at which that begins.
func (s *session) page(ctx context.Context, decode samplefile.Decoder, query url.Values, p *part) (next string, until metric.Timestamp, err error) {
	p.later, until = p.later[:0], metric.TimestampMax
	r := client.Request{Path: "/samples", Query: query, Header: func(h http.Header) {
		if next = h.Get("X-RaftMetrics-Next"); next != "" {
			micros, _, _ := strings.Cut(next, "_")
			at, _ := strconv.ParseInt(micros, 10, 64) // 0 only delays the comparison
			until = metric.Timestamp(at)
		}
	}}
	_, err = s.Do(ctx, r, func(body io.Reader) error {
		lines := bufio.NewReaderSize(body, 64<<10)
		for {
			line, err := lines.ReadSlice('\n')
			if errors.Is(err, io.EOF) {
				return nil
			}
			if err != nil {
				return err
			}
			if len(line) == 1 {
				continue
			}
			samples, _, err := decode(line)
			if err != nil {
				return err
			}
			for _, one := range samples {
				at := one.At(0)
				if h := (held{momentOf(at), at.Value()}); at.Timestamp() >= until {
					p.later = append(p.later, h)
				} else {
					p.samples = append(p.samples, h)
				}
			}
		}
	})
	return next, until, err
}

// look marks the samples of the file that are in p.
func (c *comparison) look(ctx context.Context, in *input, found *survey, p *part) error {
	if len(p.samples) == 0 {
		return nil
	}
	if c.stored == nil {
		c.stored = make([]uint64, found.samples/64+1)
	}
	slices.SortFunc(p.samples, held.compare)
	met := make([]uint64, len(p.samples)/64+1) // which of them are in the file
	err := in.each(func(index int, one samplefile.Sample) error {
		at := one.At(0)
		span, within := p.spans[at.Series().Name().String()]
		if !within || at.Timestamp() < span[0] || at.Timestamp() >= span[1] || found.isExpired(at) {
			return nil
		}
		moment, other := momentOf(at), false
		i, _ := slices.BinarySearchFunc(p.samples, moment, func(h held, moment uint64) int { return cmp.Compare(h.moment, moment) })
		for ; i < len(p.samples) && p.samples[i].moment == moment; i++ {
			if met[i/64]&(1<<(i%64)) != 0 {
				continue
			}
			if p.samples[i].value == at.Value() {
				met[i/64] |= 1 << (i % 64)
				c.stored[index/64] |= 1 << (index % 64)
				c.same++
				return nil
			}
			other = true
		}
		if other {
			c.differs++
		}
		return ctx.Err()
	})
	p.samples = p.samples[:0]
	clear(p.spans)
	return err
}
