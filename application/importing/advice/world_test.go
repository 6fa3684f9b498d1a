package advice_test

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/application/importing/upload"
	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/revision"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const day = 86_400_000 * metric.Millisecond

// server is a target in memory. The Source of each sample is that of the table which has brought it.
type server struct {
	samples  []merge.InputRow
	countErr error
}

func (s *server) Send(_ context.Context, rows []merge.InputRow) error {
	unclaimed := slices.Clone(s.samples)
	for _, r := range rows {
		isTied := func(o merge.InputRow) bool { return o.Series.Key() == r.Series.Key() && o.At == r.At && o.ID == r.ID }
		if r.Mode == merge.Replace && slices.ContainsFunc(unclaimed, isTied) {
			s.samples = slices.DeleteFunc(s.samples, isTied)
			unclaimed = slices.DeleteFunc(unclaimed, isTied)
		}
		if i := slices.IndexFunc(
			unclaimed,
			func(o merge.InputRow) bool { return isTied(o) && o.Value == r.Value },
		); i >= 0 {
			unclaimed = slices.Delete(unclaimed, i, i+1)
		} else {
			s.samples = append(s.samples, r)
		}
	}
	return nil
}

func (s *server) Scan(_ context.Context, of guess.Selection, _ int, visit func(rawdata.Run)) error {
	for _, r := range s.samples {
		if selects(of, r) {
			values := append(metric.AppendEventID(nil, r.ID), r.Value)
			times := slices.Repeat([]int64{int64(r.At)}, len(values))
			visit(rawdata.Run{Series: r.Series, Times: times, Values: values})
		}
	}
	return nil
}

func (s *server) DeleteMissing(_ context.Context, diff *revision.Diff) error {
	for _, d := range diff.Deletions {
		s.samples = slices.DeleteFunc(s.samples, func(r merge.InputRow) bool {
			return r.Series.Key() == d.Series.Key() && d.Times.Contains(int64(r.At))
		})
	}
	return nil
}

func selects(s guess.Selection, r merge.InputRow) bool {
	for _, tag := range s.Tags {
		value, _ := r.Series.Tags().Get(tag.Key)
		if !slices.Contains(s.Tags, metric.Tag{Key: tag.Key, Value: value}) {
			return false
		}
	}
	return slices.Contains(s.Metrics, r.Series.Name().String()) && s.From <= r.At && r.At <= s.To
}

func (s *server) Count(_ context.Context, selection guess.Selection) (count int, err error) {
	for _, r := range s.samples {
		if selects(selection, r) {
			count++
		}
	}
	return count, s.countErr
}

func (*server) CheckRemoval(context.Context, merge.InputRow) error { return nil }

func (s *server) Remove(_ context.Context, event merge.InputRow, _ []string) error {
	s.samples = slices.DeleteFunc(s.samples, func(r merge.InputRow) bool {
		return r.Series.Key() == event.Series.Key() && r.At == event.At && r.ID == event.ID
	})
	return nil
}

// total is the number and the sum of some rows.
type total struct{ count, sum int }

func (s *server) totalOf(source uint32) (t total) {
	for _, r := range s.samples {
		if r.Source == source {
			t = total{t.count + 1, t.sum + int(r.Value)}
		}
	}
	return t
}

// line is a row of a table, whose metric is cost.
type line struct {
	day, cost int
	cells     map[string]string
}

// table is an input, with the flags of its command.
type table struct {
	source  uint32
	columns []string // with text; they are tags, unless flags name others
	lines   []line
	flags   map[string][]string

	// change sets what only a parser or the command line would know.
	change func(*inbound.ImportSummary)
	try    func(guess.Choice) error
	server *server
}

func (t table) with(flags ...guess.Flag) table {
	changed := map[string][]string{}
	maps.Copy(changed, t.flags)
	for _, flag := range flags {
		changed[flag.Name] = flag.Values
	}
	changed["tag"] = slices.Concat(changed["tag"], t.constants())
	t.flags = changed
	return t
}

func isConstant(tag string) bool { return strings.Contains(tag, "=") }

func (t table) constants() []string {
	return slices.DeleteFunc(slices.Clone(t.flags["tag"]), func(tag string) bool { return !isConstant(tag) })
}

func (t table) named() []string { return slices.DeleteFunc(slices.Clone(t.flags["tag"]), isConstant) }

// identifying returns the columns that tell events apart.
func (t table) identifying() []string {
	return slices.DeleteFunc(t.named(), func(tag string) bool {
		return tag == "" || slices.Contains(t.flags["changing-tag"], tag)
	})
}

func (t table) roles() guess.Roles {
	r := guess.Roles{
		Times:  []string{"day"},
		Values: []string{"cost"},
		All:    append([]string{"day", "cost"}, t.columns...),
	}
	r.ID = strings.Join(t.flags["id"], "")
	for _, column := range t.columns {
		if column != r.ID && (len(t.named()) == 0 || slices.Contains(t.named(), column)) {
			r.Tags = append(r.Tags, column)
		}
	}
	return r
}

func (t table) rows() (rows []merge.InputRow) {
	for i, l := range t.lines {
		set := map[string]string{}
		for _, key := range t.roles().Tags {
			set[key] = l.cells[key]
		}
		for _, tag := range t.constants() {
			key, value, _ := strings.Cut(tag, "=")
			set[key] = value
		}
		var list []metric.Tag
		for key, value := range set {
			list = append(list, metric.Tag{Key: key, Value: value})
		}
		r := merge.InputRow{
			Series: must(metric.NewSeries(must(metric.New("cost")), must(metric.NewTags(list)))),
			At:     metric.Timestamp(l.day) * day, Value: float64(l.cost),
			Source: t.source, Line: uint32(i + 2), Mode: merge.Union,
		}
		if id := l.cells[t.roles().ID]; id != "" {
			r.ID = must(metric.NewEventID([]byte(id)))
		}
		if len(t.flags["replace"]) > 0 {
			r.Mode = merge.Replace
		}
		rows = append(rows, r)
	}
	return rows
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func regionOf(rows []merge.InputRow) (region merge.Region) {
	for _, r := range rows {
		region.AddRow(r)
	}
	return region
}

func (t table) Read(_ context.Context, visit func(merge.InputRow) error) error {
	for _, r := range t.rows() {
		if err := visit(r); err != nil {
			return err
		}
	}
	return nil
}

func (t table) Identity() inbound.ImportIdentity {
	keys := revision.Keys{Named: t.identifying(), Declared: t.flags["source"]}
	for _, tag := range t.constants() {
		key, _, _ := strings.Cut(tag, "=")
		keys.Constant = append(keys.Constant, key)
	}
	return inbound.ImportIdentity{
		NamedTags: slices.Concat(keys.Named, keys.Declared, keys.Constant), Sources: keys,
		Moves: len(t.flags["move"]) > 0, Adds: len(t.flags["add"]) > 0, Syncs: len(t.flags["sync"]) > 0,
	}
}

func (table) Stream(context.Context, func(merge.InputRow) error) error { return nil }

func (t table) Summary() inbound.ImportSummary {
	stored := regionOf(t.server.samples)
	s := inbound.ImportSummary{
		Files: []string{"bill.csv"}, IsRereadable: true, NamesIDs: t.roles().ID != "", NamedTags: t.identifying(),
		Roles: t.roles(), Rows: regionOf(t.rows()), StoredTags: map[string][]string{"cost": stored.Keys()},
	}
	if t.change != nil {
		t.change(&s)
	}
	return s
}

func (t table) Try(_ context.Context, c guess.Choice, _ func(merge.InputRow)) error {
	if t.try == nil {
		return nil
	}
	return t.try(c)
}

type spool struct{ bytes.Buffer }

func (s *spool) ReadAt(p []byte, at int64) (int, error) {
	return bytes.NewReader(s.Bytes()).ReadAt(p, at)
}

// imports uploads a table, and returns the remedies for its stop, or else for its skipped columns.
func (s *server) imports(ctx context.Context, t table) ([]guess.Remedy, error) {
	t.server = s
	uploader := upload.New(s, &spool{})
	reply, err := uploader.Upload(ctx, t)
	if err != nil {
		return uploader.AdviseStop(ctx, t, err), err
	}
	return uploader.AdviseAlternatives(ctx, t, reply), nil
}

func hasCommand(r guess.Remedy) bool {
	return r.Obstacle == "" && (len(r.Flags) > 0 || r.Deletion != nil)
}

// after returns a copy of the server on which a remedy has been carried out.
func (s *server) after(ctx context.Context, t table, r guess.Remedy) (*server, error) {
	changed := &server{samples: slices.DeleteFunc(slices.Clone(s.samples), func(stored merge.InputRow) bool {
		return r.Deletion != nil && selects(r.Deletion.Selection, stored)
	})}
	_, err := changed.imports(ctx, t.with(r.Flags...))
	return changed, err
}
