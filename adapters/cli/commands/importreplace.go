package commands

import (
	"cmp"
	"context"
	"crypto/rand"
	"net/url"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// replacingQuery returns the parameters with which POST /metrics replaces samples.
func replacingQuery() url.Values { return url.Values{"replace": {"true"}} }

// storeReplacing replaces the stored samples at each series and timestamp for which the file has other values, and then
// stores the rows of new timestamps.
func (s *session) storeReplacing(ctx context.Context, in *input, out *sender, found *survey) (*comparison, error) {
	if err := s.rejectEscapedTags(ctx, found); err != nil {
		return nil, err
	}
	corrections := &sender{session: s, encoding: jsonEncoding(), run: rand.Text(), closed: &found.closed}
	corrections.encoding.Query = replacingQuery()
	defer func() { out.stored += corrections.stored }()
	first, err := s.compare(ctx, in, found, &replacement{out: corrections})
	if err == nil {
		err = corrections.flush(ctx)
	}
	if err == nil && first.same+corrections.stored+found.expired+found.closed.skipped < found.samples {
		_, err = s.storeMissing(ctx, in, out, found)
	}
	return first, err
}

// rejectEscapedTags rejects a file of export --spreadsheet, whose rows would go to new series beside those that they
// are meant to correct.
func (s *session) rejectEscapedTags(ctx context.Context, found *survey) error {
	tag := found.escaped
	if tag.key == "" {
		return nil
	}
	var counts [2]int
	for i, value := range []string{tag.value, tag.value[1:]} {
		var err error
		counts[i], err = s.countSamples(ctx, tag.metric, url.Values{"tag." + tag.key: {value}})
		if err != nil && fault.KindOf(err) != fault.NotFound {
			return err
		}
	}
	if counts[0] > 0 || counts[1] == 0 {
		return nil
	}
	return fault.Newf(fault.Invalid, "invalid_file", "the tag %q is %q in the file and %q on the server; remove the "+
		"apostrophes that export --spreadsheet added, or export without it", tag.key, tag.value, tag.value[1:])
}

// replacement compares a file with the stored samples by timestamp: the rows of a series and timestamp count as stored
// only if the server has exactly their values there.
type replacement struct {
	// lastWins is the rule of line protocol: only the last row of a series and timestamp counts.
	lastWins bool
	// out gets the rows of the timestamps that differ. If it is nil, the caller sends them.
	out *sender
}

// match marks the rows of the file whose timestamps are unchanged in p, and sends those of the changed ones.
func (r *replacement) match(ctx context.Context, c *comparison, rows rowIterator, p *segment) error {
	changed, err := r.changes(rows, p)
	if err != nil {
		return err
	}
	return rows(func(index int, one samplefile.Sample, key uint64) error {
		values, isChanged := changed[key]
		if !isChanged {
			c.mark(index)
		}
		if values == nil {
			return nil
		}
		changed[key] = nil // Its first row stands for all.
		c.replaced += len(withKey(p.samples, key))
		return r.send(ctx, one, values)
	})
}

// changes returns the file's values, in its order, for each key at which p has others.
func (r *replacement) changes(rows rowIterator, p *segment) (map[uint64][]storedSample, error) {
	var wanted []storedSample
	err := rows(func(_ int, one samplefile.Sample, key uint64) error {
		wanted = append(wanted, storedSample{key, one.At(0).Value()})
		return nil
	})
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(wanted, func(a, b storedSample) int { return cmp.Compare(a.key, b.key) })
	changed := map[uint64][]storedSample{}
	for len(wanted) > 0 {
		key := wanted[0].key
		group := withKey(wanted, key)
		wanted = wanted[len(group):]
		if r.lastWins {
			group = group[len(group)-1:]
		}
		if !slices.Equal(slices.SortedFunc(slices.Values(group), storedSample.compare), withKey(p.samples, key)) {
			changed[key] = group
		}
	}
	return changed, nil
}

// send sends values at the series and timestamp of a row. They go into one request, since a second would replace the
// first.
func (r *replacement) send(ctx context.Context, row samplefile.Sample, values []storedSample) (err error) {
	if r.out == nil {
		return nil
	}
	at := row.At(0)
	for _, one := range values {
		row.Observation, err = metric.NewObservationAt(at.Series(), at.Timestamp(), one.value)
		if err == nil {
			err = r.out.add(row, false)
		}
		if err != nil {
			return err
		}
	}
	return r.out.flushIfFull(ctx)
}
