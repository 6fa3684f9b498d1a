package rangefunc

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/rawdata"
)

// Builder computes an Answer. It is for one goroutine.
type Builder struct {
	query  Query
	tables []table

	points points
	row    []float64
	tags   []metric.Tag
	key    []byte
}

// table is a Table that grows.
type table struct {
	Table
	index map[string]*Group
}

// NewBuilder returns a builder of an answer to q.
func NewBuilder(q Query) *Builder {
	b := &Builder{query: q, tables: make([]table, len(q.parts)), row: make([]float64, q.steps)}
	for i := range b.tables {
		b.tables[i].index = map[string]*Group{}
	}
	return b
}

// Compute returns the answer to q for the answer to its Samples. It ends with the error that ended returns, if any.
func Compute(q Query, samples rawdata.Answer, ended func() error) (Answer, error) {
	b := NewBuilder(q)
	for i := range samples {
		for k := range samples[i] {
			if err := ended(); err != nil {
				return nil, err
			}
			if err := b.Add(i, samples[i][k].Series.Tags(), samples[i][k].Columns); err != nil {
				return nil, err
			}
		}
	}
	return b.Answer(), nil
}

// Add adds a series of a part, with all its samples. Each series may come once. It keeps only the texts of tags.
func (b *Builder) Add(part int, tags metric.Tags, columns []rawdata.Column) error {
	t, p := &b.tables[part], &b.query.parts[part]
	t.SamplesRead += int64(rawdata.LenOf(columns))
	if t.Refused {
		return nil
	}
	if !b.points.load(columns) || !b.points.evaluate(p, b.query.step, b.row) {
		t.refuse()
		return nil
	}
	if !slices.ContainsFunc(b.row, func(v float64) bool { return v == v }) {
		return nil
	}
	b.tags = p.appendTags(b.tags[:0], tags)
	g, err := b.group(part, b.tags)
	if g != nil {
		g.add(b.row, p.Aggregation)
	}
	return err
}

// Merge adds an answer for other series.
func (b *Builder) Merge(other Answer) error {
	for i := range other {
		b.tables[i].SamplesRead += other[i].SamplesRead
		if other[i].Refused {
			b.tables[i].refuse()
		}
		for _, o := range other[i].Groups {
			g, err := b.group(i, o.Tags)
			if err != nil {
				return err
			}
			if g != nil {
				g.merge(o, b.query.parts[i].Aggregation)
			}
		}
	}
	return nil
}

// Answer returns the answer. The builder must not be used afterwards.
func (b *Builder) Answer() Answer {
	answer := make(Answer, len(b.tables))
	for i := range b.tables {
		answer[i] = b.tables[i].Table
	}
	return answer
}

// group returns the group with these tags, or nil if the part is refused.
func (b *Builder) group(part int, tags []metric.Tag) (*Group, error) {
	t := &b.tables[part]
	if t.Refused {
		return nil, nil //nolint:nilnil // the part has no groups
	}
	b.key = appendKey(b.key[:0], tags)
	if g := t.index[string(b.key)]; g != nil {
		return g, nil
	}
	if (len(t.Groups)+1)*b.query.steps > CellsMax {
		t.refuse()
		return nil, nil //nolint:nilnil // as above
	}
	if err := b.query.TakeGroups(1); err != nil {
		return nil, err
	}
	g := b.query.parts[part].NewGroup(slices.Clone(tags), b.query.steps)
	t.index[string(b.key)], t.Groups = g, append(t.Groups, g)
	return g, nil
}

// groupBytes is the memory of a group without steps.
const groupBytes = 512

// TakeGroups takes the memory of so many groups.
func (q Query) TakeGroups(count int) error {
	if q.Allowance() == nil {
		return nil
	}
	return q.Allowance().Take(q.bytesOf(count))
}

// BytesOf returns the memory that an answer to q takes.
func (q Query) BytesOf(a Answer) (bytes int64) {
	for i := range a {
		bytes += q.bytesOf(len(a[i].Groups))
	}
	return bytes
}

func (q Query) bytesOf(groups int) int64 { return int64(groups) * int64(groupBytes+cellBytes*q.steps) }

func (t *table) refuse() { t.Refused, t.Groups, t.index = true, nil, nil }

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
