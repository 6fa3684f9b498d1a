package scrape

import (
	"cmp"
	"iter"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// Columns yields the samples of the next scrapes series by series, ascending by metric and key, for benchmarks that
// send no requests. With a name, all series are of that metric, and have their own in the tag "of". It must not be
// mixed with Next.
func (l *Load) Columns(scrapes int, name string) iter.Seq[rawdata.Series] {
	type entry struct {
		metric.Series
		target *target
		series *series
	}
	var all []entry
	for i := range l.targets {
		for t, j := &l.targets[i], 0; j < len(t.series); j++ {
			all = append(all, entry{t.series[j].parse(name), t, &t.series[j]})
		}
	}
	slices.SortFunc(all, func(a, b entry) int {
		return cmp.Or(cmp.Compare(a.Name().String(), b.Name().String()), cmp.Compare(a.Key(), b.Key()))
	})
	first, begin := l.scrape, l.Begin.UnixMicro()
	l.scrape += scrapes
	return func(yield func(rawdata.Series) bool) {
		for _, e := range all {
			times, values := make([]int64, 0, scrapes), make([]float64, 0, scrapes)
			for scrape := first; scrape < first+scrapes; scrape++ {
				if l.has(e.series, scrape) {
					times = append(times, begin+l.at(e.target, scrape).Microseconds())
					values = append(values, e.series.values.next())
				}
			}
			if !yield(rawdata.Series{Series: e.Series, Columns: []rawdata.Column{rawdata.ColumnOf(times, values)}}) {
				return
			}
		}
	}
}

// parse reads the labels that newSeries wrote, the name first.
func (s *series) parse(rename string) metric.Series {
	field := func(b []byte) (content, rest []byte) {
		content, n := protowire.ConsumeBytes(b[1:])
		return content, b[1+n:]
	}
	var list []metric.Tag
	for rest := s.labels; len(rest) > 0; {
		var label []byte
		label, rest = field(rest)
		key, label := field(label)
		value, _ := field(label)
		list = append(list, metric.Tag{Key: string(key), Value: string(value)})
	}
	text := cmp.Or(rename, list[0].Value)
	if list[0].Key = "of"; rename == "" {
		list = list[1:]
	}
	name, _ := metric.New(text) // all are valid
	tags, _ := metric.NewTags(list)
	return metric.UncheckedSeries(name, tags)
}
