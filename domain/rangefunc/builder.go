package rangefunc

import (
	"errors"
	"slices"
	"strconv"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// Builder computes a Result. It is not safe for concurrent use.
type Builder struct {
	query  Query
	tables []table

	tags []metric.Tag
	key  []byte
}

// table is a Table that grows.
type table struct {
	Table
	index map[string]*Group
}

// Series is the data of one series of a part.
type Series struct {
	Tags    metric.Tags
	Columns []rawdata.Column
	// Rollups, ascending, replace the samples of their hours, whether or not Columns has these. They are allowed where
	// Query.UsesRollups is true and Query.SplitsHour is false.
	Rollups []Rollup

	// Replayed are steps that are not computed, because Builder.Replay has added them. Columns may lack their samples.
	Replayed Steps
	// Recorder gets the computed values too. It may be nil.
	Recorder *Recorder
	// Middle replaces the samples in its span, and excludes Rollups. NewMiddle has only a span, and is filled. Both may
	// be nil. They are allowed in a query of one step whose range covers the span, if Function.HasMiddle.
	Middle, NewMiddle *Middle

	// The points in Columns may stand for further samples: omitted ones in a single range, or else omissions.
	omitted   int
	omissions []omission
}

// hasCounts reports whether each point of the series is a number of samples, see points.mergeRollups.
func (s *Series) hasCounts(f Function) bool { return f == CountOverTime && len(s.Rollups) > 0 }

// NewBuilder returns a builder for the result of q.
func NewBuilder(q Query) *Builder { return &Builder{query: q, tables: make([]table, len(q.parts))} }

// Compute returns the result of q, given the result of q.Samples. It stops early if ended returns an error, and returns
// that error.
func Compute(q Query, samples rawdata.Result, ended func() error) (Result, error) {
	b := NewBuilder(q)
	var scratch Scratch
	for i := range samples {
		for _, s := range samples[i] {
			if err := ended(); err != nil {
				return nil, err
			}
			if err := b.Add(i, Series{Tags: s.Series.Tags(), Columns: s.Columns}, &scratch, ended); err != nil {
				return nil, err
			}
		}
	}
	return b.Result(), nil
}

// Add adds a series of a part, with all its samples. Each series may be added once. It retains only the strings of the
// tags. A long computation stops early if ended returns an error, and returns that error.
func (b *Builder) Add(part int, s Series, scratch *Scratch, ended func() error) error {
	b.tables[part].SamplesRead += int64(rawdata.LenOf(s.Columns))
	if s.Replayed.First > 0 {
		if err := b.add(part, s, Steps{Next: s.Replayed.First}, scratch, ended); err != nil {
			return err
		}
	}
	return b.add(part, s, Steps{First: s.Replayed.Next, Next: b.query.steps}, scratch, ended)
}

// add adds the values of a series at some steps, for whose ranges it has all samples.
func (b *Builder) add(part int, s Series, steps Steps, scratch *Scratch, ended func() error) error {
	t, p := &b.tables[part], &b.query.parts[part]
	w := &scratch.window
	if p.Function == Newest && rawdata.LenOf(s.Columns) > denseSamples*b.query.steps {
		w.gatherNewest(s.Columns, &b.query, p)
	} else {
		w.gather(s.Columns)
	}
	if t.Rejected || s.Tags.IsDelta() || !w.filter(p.Function) {
		t.reject()
		return nil
	}
	f := p.Function
	if len(s.Rollups) > 0 {
		t.SamplesRead += w.mergeRollups(s.Rollups, f)
		if f == CountOverTime {
			f = SumOverTime
		}
	}
	if s.NewMiddle != nil {
		s.NewMiddle.fill(&w.points, p.Function, s.hasCounts(p.Function))
	}
	w.omitted = s.omitted
	w.omissions = omissions{list: s.omissions}
	if s.Middle != nil {
		if !s.Middle.isFinite() {
			t.reject()
			return nil
		}
		w.omitted += w.insertMiddle(s.Middle)
	}
	if p.Aggregation == Middles {
		if steps.IsEmpty() {
			return nil
		}
		return b.addMiddle(part, s, w)
	}
	first, row, err := w.evaluate(&b.query, p, f, steps, ended)
	if errors.Is(err, errNotFinite) {
		t.reject()
		return nil
	}
	if err != nil || !slices.ContainsFunc(row, func(v float64) bool { return v == v }) {
		return err
	}
	if !p.Function.KeepsName() {
		t.requireMetadata(metadataOf(s.Tags))
	}
	if t.Rejected {
		return nil
	}
	b.tags = p.appendTags(b.tags[:0], s.Tags)
	g, err := b.group(part, b.tags)
	if err != nil {
		return err
	}
	g.Add(first, row, p.Aggregation)
	if copied := s.Recorder.group(t, b.tags); copied != nil {
		copied.Add(first, row, p.Aggregation)
	}
	return nil
}

// group returns the group of a part with these tags, which it creates if necessary.
func (b *Builder) group(part int, tags []metric.Tag) (*Group, error) {
	t := &b.tables[part]
	g := b.find(t, tags)
	if g == nil {
		if err := b.query.ReserveGroups(part, 1); err != nil {
			return nil, err
		}
		g = &Group{Tags: slices.Clone(tags)}
		b.insert(t, g)
	}
	return g, nil
}

// IsRejected reports whether a part is rejected, so that its remaining series need not be read.
func (b *Builder) IsRejected(part int) bool { return b.tables[part].Rejected }

// Merge adds a result for other series, and takes ownership of its groups.
func (b *Builder) Merge(other Result) {
	for i := range other {
		t := &b.tables[i]
		for _, o := range t.admit(other[i]) {
			if g := b.find(t, o.Tags); g != nil {
				g.merge(0, o, b.query.parts[i].Aggregation)
			} else {
				b.insert(t, o)
			}
		}
	}
}

// Result returns the result. The builder must not be used afterwards.
func (b *Builder) Result() Result {
	result := make(Result, len(b.tables))
	for i := range b.tables {
		result[i] = b.tables[i].Table
	}
	return result
}

// find returns the group with these tags, or nil.
func (b *Builder) find(t *table, tags []metric.Tag) *Group {
	b.key = appendKey(b.key[:0], tags)
	return t.index[string(b.key)]
}

// insert adds the group that the last call of find did not find.
func (b *Builder) insert(t *table, g *Group) {
	if t.index == nil {
		t.index = map[string]*Group{}
	}
	t.index[string(b.key)], t.Groups = g, append(t.Groups, g)
}

// admit takes over all of another table but its groups, and returns those that remain to be merged.
func (t *table) admit(other Table) []*Group {
	t.SamplesRead += other.SamplesRead
	if other.Rejected {
		t.reject()
	}
	if len(other.Groups) > 0 {
		t.requireMetadata(other.Metadata)
	}
	if t.Rejected {
		return nil
	}
	return other.Groups
}

// requireMetadata rejects the table if a new series differs from the previous ones in type or unit. Series that differ
// only in those become equal once a function has dropped them, which may be an error that only the engine can detect.
func (t *table) requireMetadata(metadata string) {
	if len(t.Groups) > 0 && t.Metadata != metadata {
		t.reject()
	}
	t.Metadata = metadata
}

const typeTag, unitTag = "__type__", "__unit__"

// NeededTags returns the keys of the only tags that a Builder looks at, or nil if it needs all.
func (p *Part) NeededTags() []string {
	if p.Without {
		return nil
	}
	return append(slices.Clone(p.Tags), typeTag, unitTag, metric.TemporalityTag)
}

// metadataOf returns a string that is equal for series of the same type and unit, and empty for those without.
func metadataOf(tags metric.Tags) string {
	var text []byte
	for i := range tags.Len() {
		if tag := tags.At(i); tag.Key == typeTag || tag.Key == unitTag {
			text = strconv.AppendQuote(append(text, tag.Key...), tag.Value)
		}
	}
	return string(text)
}

// groupBytes is the memory of a group without steps.
const groupBytes = 512

// ReserveGroups reserves the memory for count groups of a part, which may grow to all steps.
func (q Query) ReserveGroups(part, count int) error {
	return q.reserve(int64(count) * int64(groupBytes+q.parts[part].Aggregation.cellBytes()*q.steps))
}

func (q Query) reserve(bytes int64) error {
	if q.MemoryBudget() == nil {
		return nil
	}
	return q.MemoryBudget().Take(bytes)
}

func (t *table) reject() { t.Rejected, t.Groups, t.index = true, nil, nil }

// appendTags appends the tags by which a series is grouped.
func (p *Part) appendTags(to []metric.Tag, of metric.Tags) []metric.Tag {
	for i := range of.Len() {
		tag := of.At(i)
		if _, named := slices.BinarySearch(p.Tags, tag.Key); named != p.Without {
			to = append(to, tag)
		}
	}
	return to
}
