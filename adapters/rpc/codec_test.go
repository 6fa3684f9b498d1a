package rpc

import (
	"errors"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/workerpb"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/tests/support/mutate"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

func testName(t rapid.TB) metric.Metric {
	name, err := metric.New("m")
	if err != nil {
		t.Fatal(err)
	}
	return name
}

// drawQuery draws a query with random details and narrowing.
func drawQuery(t *rapid.T) aggregate.Query {
	window, err := calendar.WindowOf(rapid.SampledFrom([]int64{0, 100}).Draw(t, "window"))
	if rapid.Bool().Draw(t, "calendar") {
		span, months := int64(0), int64(2)
		if rapid.Bool().Draw(t, "days") {
			span, months = 86_400_000_000, 0
		}
		window, err = calendar.LocalWindow(span, months,
			[]calendar.Shift{{At: 5, Offset: 3600_000_000}, {At: 200, Offset: -1800_000_000}})
	}
	if err == nil && !window.IsZero() && rapid.Bool().Draw(t, "shifted") {
		_, months, _, _ := window.Calendar()
		window, err = window.WithOffset(calendar.WindowOffset{Months: months / 2, Micros: 30})
	}
	if err != nil {
		t.Fatal(err)
	}
	spec := aggregate.QuerySpec{
		Metric: testName(t), Window: window,
		GroupBy: rapid.SampledFrom([][]string{nil, {"x"}, {"x", "y"}}).Draw(t, "group_by"),
		Detail:  aggregate.Detail(rapid.Uint32().Draw(t, "detail")) & aggregate.DetailAll,
	}
	if rapid.IntRange(0, 3).Draw(t, "rate") == 0 {
		spec.Detail = aggregate.DetailOf([]aggregate.Aggregation{aggregate.Rate})
	}
	if spec.Detail&aggregate.DetailSteps == 0 {
		spec.Detail &^= aggregate.DetailRates
	}
	if spec.Detail&aggregate.DetailRates == 0 {
		spec.Detail &^= aggregate.DetailNeighbours
	} else {
		spec.Detail |= aggregate.DetailNeighbours
		spec.Hold = aggregate.Hold{Now: 240, Lookback: 50}
	}
	if spec.Detail&aggregate.DetailHolds != 0 {
		spec.Detail &= aggregate.DetailHolds | aggregate.DetailLead | aggregate.DetailEdges
		spec.Hold = aggregate.Hold{Limit: 20, Now: 240}
	}
	if len(spec.GroupBy) == 2 && rapid.Bool().Draw(t, "listed") {
		spec.Groups = [][]string{{"a", ""}}
	}
	if rapid.Bool().Draw(t, "where") {
		if spec.Where, err = aggregate.ParseWhere("value!=5"); err != nil {
			t.Fatal(err)
		}
	}
	if spec.Detail&aggregate.DetailNarrow != 0 {
		spans := []aggregate.Span{
			{Low: -1e300, High: -1},
			aggregate.Span{Low: 0, High: 10}.Binned(100, aggregate.Linear),
			aggregate.Span{Low: 11, High: 1e300}.Binned(1000, aggregate.Ordinal),
		}
		tags := make([]string, len(spec.GroupBy))
		spec.Narrowing, err = aggregate.NewNarrowing([]aggregate.PlannedCell{
			{Tags: tags, Start: window.Start(0), Spans: spans[:rapid.IntRange(1, 3).Draw(t, "spans")]},
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	q, err := aggregate.NewQuery(spec)
	if err != nil {
		t.Fatal(err)
	}
	return q
}

// drawTable builds a table as a node would: through a Builder.
func drawTable(t *rapid.T, q aggregate.Query) aggregate.Table {
	b := aggregate.NewBuilder(q)
	if rapid.Bool().Draw(t, "known") {
		b.MarkKnown()
	}
	for range rapid.IntRange(0, 5).Draw(t, "series") {
		var tags []metric.Tag
		for _, key := range []string{"x", "y"} {
			if v := rapid.SampledFrom([]string{"", "a", "ö", "b\u00a0c"}).Draw(t, "tag"); v != "" {
				tags = append(tags, metric.Tag{Key: key, Value: v})
			}
		}
		set, err := metric.NewTags(tags)
		if err != nil {
			t.Fatal(err)
		}
		series, err := metric.NewSeries(testName(t), set)
		if err != nil {
			t.Fatal(err)
		}
		f, err := b.Fold(series)
		if err != nil {
			t.Fatal(err)
		}
		times := rapid.SliceOfN(rapid.Int64Range(0, 250), 0, 30).Draw(t, "times")
		slices.Sort(times)
		for _, at := range times {
			value := rapid.OneOf(rapid.Float64Range(-math.MaxFloat64, math.MaxFloat64), rapid.Float64Range(-1, 12)).
				Draw(t, "value")
			if err := f.Add(metric.Timestamp(at), value); err != nil {
				t.Fatal(err)
			}
		}
	}
	return b.Table()
}

// sameBits compares partials by their bits: an overflowed sum may be NaN.
var sameBits = cmp.Comparer(func(a, b aggregate.Partial) bool {
	x, y := a.Parts(), b.Parts()
	return x.Count == y.Count && math.Float64bits(x.Sum) == math.Float64bits(y.Sum) &&
		math.Float64bits(x.Compensation) == math.Float64bits(y.Compensation) &&
		math.Float64bits(x.Min) == math.Float64bits(y.Min) && math.Float64bits(x.Max) == math.Float64bits(y.Max) &&
		cmp.Equal(plainDetails(a), plainDetails(b), cmpopts.EquateNaNs(), cmpopts.EquateEmpty())
})

var sameTimelines = cmp.Options{
	cmp.AllowUnexported(aggregate.TimeCell{}), cmpopts.IgnoreUnexported(aggregate.Timeline{}),
	cmpopts.EquateNaNs(), cmpopts.EquateEmpty(),
}

// plainDetails returns details in a form that cmp can compare.
func plainDetails(p aggregate.Partial) []any {
	d := p.Details()
	return []any{d.Ends, d.Sums, d.Steps, d.Spans}
}

func TestManyGroups(t *testing.T) {
	q, err := aggregate.NewQuery(aggregate.QuerySpec{Metric: testName(t), GroupBy: []string{"x"}})
	if err != nil {
		t.Fatal(err)
	}
	b := aggregate.NewBuilder(q)
	for i := range 12_000 {
		group, err := b.Group([]string{strconv.Itoa(i)})
		if err == nil {
			err = group.Add(0, 1)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	message := encodeTable(b.Table(), q.Detail())
	sent, err := decodeQuery(encodeQuery(q))
	if err != nil {
		t.Fatal(err)
	}
	if got, err := decodeTable(message, sent); err != nil || len(got.Groups) != 12_000 {
		t.Errorf("%d groups, %v; want 12000", len(got.Groups), err)
	}
}

func TestShiftedWindowsAreSent(t *testing.T) {
	for text, offset := range map[string]calendar.WindowOffset{"1h": {Micros: -5}, "1y": {Months: 3, Micros: 7}} {
		w, errWindow := calendar.ParseWindowIn(text, calendar.Zone{})
		w, errOffset := w.WithOffset(offset)
		q, err := aggregate.NewQuery(aggregate.QuerySpec{Metric: testName(t), Window: w})
		if errWindow != nil || errOffset != nil || err != nil {
			t.Fatal(errWindow, errOffset, err)
		}
		m := encodeQuery(q)
		if got, err := decodeQuery(m); err != nil || got.Window().Start(0) != w.Start(0) {
			t.Errorf("%s: the window starts at %v, %v; want %v", text, got.Window().Start(0), err, w.Start(0))
		}
	}
}

func TestTableRoundTrip(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		sent := drawQuery(t)
		want := drawTable(t, sent)
		q := roundTripQuery(t, sent)
		text, err := proto.Marshal(encodeTable(want, sent.Detail()))
		if err != nil {
			t.Fatal(err)
		}
		var message workerpb.Table
		if err := proto.Unmarshal(text, &message); err != nil {
			t.Fatal(err)
		}
		got, err := decodeTable(&message, q)
		if err != nil {
			t.Fatal(err)
		}
		if got.SeriesKnown != want.SeriesKnown || len(got.Groups) != len(want.Groups) {
			t.Fatalf("table=%+v, want %+v", got, want)
		}
		for i, g := range want.Groups {
			if len(q.GroupBy()) > 0 && !cmp.Equal(g.Tags, got.Groups[i].Tags) ||
				!cmp.Equal(g.Cells, got.Groups[i].Cells, sameBits, cmpopts.EquateEmpty()) ||
				!cmp.Equal(g.Timeline, got.Groups[i].Timeline, sameTimelines) {
				t.Fatalf("group %d=%+v, want %+v", i, got.Groups[i], g)
			}
		}
		sameSeries := cmp.Comparer(func(a, b metric.Series) bool { return a.Key() == b.Key() })
		if diff := cmp.Diff(want.Edges, got.Edges, sameSeries, cmpopts.EquateNaNs()); diff != "" {
			t.Fatalf("edges (-want +got):\n%s", diff)
		}
	})
}

// roundTripQuery encodes and decodes q.
func roundTripQuery(t *rapid.T, q aggregate.Query) aggregate.Query {
	text, err := proto.Marshal(encodeQuery(q))
	if err != nil {
		t.Fatal(err)
	}
	var message workerpb.Query
	if err := proto.Unmarshal(text, &message); err != nil {
		t.Fatal(err)
	}
	got, err := decodeQuery(&message)
	if err != nil {
		t.Fatal(err)
	}
	if got.Where() != q.Where() || got.Detail() != q.Detail() || got.Hold() != q.Hold() ||
		!reflect.DeepEqual(got.ListedGroups(), q.ListedGroups()) ||
		!reflect.DeepEqual(got.Window(), q.Window()) ||
		!cmp.Equal(got.Narrowing().Cells(), q.Narrowing().Cells(), cmpopts.EquateEmpty()) {
		t.Fatalf("query=%+v, want %+v", got, q)
	}
	return got
}

// TestMissingDetailsAreRejected truncates each column in turn.
func TestMissingDetailsAreRejected(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		q := drawQuery(t)
		table := drawTable(t, q)
		m := encodeTable(table, q.Detail())
		part := m.GetDetails().ProtoReflect()
		if m.GetTimelines() != nil && (m.GetDetails() == nil || rapid.Bool().Draw(t, "of timelines")) {
			part = m.GetTimelines().ProtoReflect()
		}
		columns := []protoreflect.FieldDescriptor{}
		part.Range(func(f protoreflect.FieldDescriptor, _ protoreflect.Value) bool {
			columns = append(columns, f)
			return true
		})
		if len(columns) == 0 {
			return
		}
		slices.SortFunc(columns, func(a, b protoreflect.FieldDescriptor) int { return int(a.Number() - b.Number()) })
		f := rapid.SampledFrom(columns).Draw(t, "column")
		list := part.Mutable(f).List()
		list.Truncate(rapid.IntRange(0, list.Len()-1).Draw(t, "left"))
		if got, err := decodeTable(m, q); err == nil {
			t.Fatalf("without the end of %s: taken as %+v", f.Name(), got)
		}
	})
}

func TestListingRoundTrip(t *testing.T) {
	matchers, err := metric.NewMatchers([]metric.Tag{{Key: "host", Value: "a"}})
	if err != nil {
		t.Fatal(err)
	}
	names, err := metric.NewSelection([]metric.Matcher{
		{Key: metric.NameKey, Op: metric.MatchPattern, Values: []string{"app_.*"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, spec := range []metric.ListingSpec{
		{Kind: metric.ListSeries},
		{Kind: metric.ListMetrics, Limit: 3},
		{Kind: metric.ListTagKeys, Names: names},
		{Kind: metric.ListTagValues, Key: "host", Metric: testName(t), Matchers: matchers, Since: -7, Before: 9},
		{Kind: metric.ListTagKeys, Active: true},
	} {
		want, err := metric.NewListing(spec)
		if err != nil {
			t.Fatal(err)
		}
		got, err := decodeListing(encodeListing(want))
		if err != nil || got.Kind() != want.Kind() || got.Key() != want.Key() || got.Limit() != want.Limit() ||
			got.Since() != want.Since() ||
			got.Before() != want.Before() || got.Active() != want.Active() ||
			got.Metric() != want.Metric() || !cmp.Equal(got.Matchers().List(), want.Matchers().List()) ||
			!cmp.Equal(got.Names().List(), want.Names().List()) {
			t.Errorf("listing=%+v, %v, want %+v", got, err, want)
		}
		if _, err := decodeItems([]string{"b", "a"}, want); err == nil {
			t.Error("items out of order were taken")
		}
		if _, err := decodeItems(make([]string, want.Limit()+2), want); err == nil {
			t.Error("more items than the limit were taken")
		}
	}
	for _, bad := range []*workerpb.ListSeriesRequest{
		{},
		{Kind: 9},
		{Kind: 1, Key: "k"},
		{Kind: 1, Limit: math.MaxUint32},
		{Kind: 1, Metric: "\x00"},
		{Kind: 1, Since: math.MaxInt64},
	} {
		if l, err := decodeListing(bad); err == nil {
			t.Errorf("%v: taken as %+v", bad, l)
		}
	}
}

// TestRankingsAreAccepted checks a node's ranking, which is sorted by count and may have more items than the limit.
func TestRankingsAreAccepted(t *testing.T) {
	l, err := metric.NewListing(metric.ListingSpec{Kind: metric.RankMetrics, Limit: 1})
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"7\tcpu", "3\tload", "1\tup"}
	if got, err := decodeItems(want, l); err != nil || !cmp.Equal(got, want) {
		t.Errorf("items=%q, %v, want %q", got, err, want)
	}
}

func TestBrokenNarrowingsAreRejected(t *testing.T) {
	whole := func() *workerpb.Narrowing {
		return &workerpb.Narrowing{
			Tags: []string{"a", "b"}, Starts: []int64{0, 0}, Spans: []uint32{2, 1}, Lows: []float64{0, 2, 0},
			Highs:  []float64{1, 3, 1},
			Scales: []uint32{0, 1, 2}, Bins: []uint32{0, 10, 10}, Factors: []float64{0, 10, 0},
			Shifts: []uint32{0, 0, 5},
		}
	}
	if n, err := decodeNarrowing(whole(), 1); err != nil || len(n.Cells()) != 2 {
		t.Fatal(n, err)
	}
	for name, damage := range map[string]func(*workerpb.Narrowing){
		"tags":       func(m *workerpb.Narrowing) { m.Tags = m.GetTags()[:1] },
		"same cell":  func(m *workerpb.Narrowing) { m.Tags[1] = "a" },
		"no spans":   func(m *workerpb.Narrowing) { m.Spans = []uint32{3, 0} },
		"more spans": func(m *workerpb.Narrowing) { m.Spans[0] = math.MaxUint32 },
		"overlap":    func(m *workerpb.Narrowing) { m.Lows[1] = 1 },
		"reversed":   func(m *workerpb.Narrowing) { m.Lows[0] = 1.5 },
		"infinite":   func(m *workerpb.Narrowing) { m.Highs[1] = math.Inf(1) },
		"scale":      func(m *workerpb.Narrowing) { m.Scales[0] = 256 },
		"bins":       func(m *workerpb.Narrowing) { m.Bins[1] = math.MaxUint32 },
		"factor":     func(m *workerpb.Narrowing) { m.Factors[1] = 0 },
		"shift":      func(m *workerpb.Narrowing) { m.Shifts[2] = 64 },
		"column":     func(m *workerpb.Narrowing) { m.Shifts = nil },
	} {
		m := whole()
		damage(m)
		if n, err := decodeNarrowing(m, 1); err == nil {
			t.Errorf("%s: taken as %+v", name, n)
		}
	}
}

func TestBrokenTablesAreRejected(t *testing.T) {
	whole := func() *workerpb.Table {
		return &workerpb.Table{
			TagsPerGroup: 1, Tags: []string{"a", "b"}, Cells: []uint32{2, 1}, Starts: []int64{-5, 10, 7},
			Counts: []uint64{1, 1, 1}, Sums: []float64{1, 2, 3}, Compensations: make([]float64, 3),
			Minima: []float64{1, 2, 3}, Maxima: []float64{1, 2, 3},
		}
	}
	q, err := aggregate.NewQuery(aggregate.QuerySpec{Metric: testName(t), GroupBy: []string{"x"}})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := decodeTable(whole(), q); err != nil {
		t.Fatal(err)
	}
	for name, damage := range map[string]func(*workerpb.Table){
		"other tags":        func(m *workerpb.Table) { m.TagsPerGroup = 2 },
		"tag missing":       func(m *workerpb.Table) { m.Tags = m.GetTags()[:1] },
		"cell missing":      func(m *workerpb.Table) { m.Cells[0] = 1 },
		"too many cells":    func(m *workerpb.Table) { m.Cells[0] = math.MaxUint32 },
		"empty group":       func(m *workerpb.Table) { m.Cells = []uint32{3, 0} },
		"groups unordered":  func(m *workerpb.Table) { m.Tags = []string{"b", "a"} },
		"groups equal":      func(m *workerpb.Table) { m.Tags = []string{"a", "a"} },
		"starts equal":      func(m *workerpb.Table) { m.Starts[1] = 0 },
		"starts overflow":   func(m *workerpb.Table) { m.Starts[0], m.Starts[1] = math.MaxInt64, 1 },
		"empty partial":     func(m *workerpb.Table) { m.Counts[0], m.Sums[0], m.Minima[0], m.Maxima[0] = 0, 0, 0, 0 },
		"minimum not least": func(m *workerpb.Table) { m.Minima[0] = 2 },
		"column short":      func(m *workerpb.Table) { m.Sums = m.GetSums()[:2] },
	} {
		m := whole()
		damage(m)
		if table, err := decodeTable(m, q); err == nil {
			t.Errorf("%s: taken as %+v", name, table)
		}
	}
}

func TestEveryFaultKindRoundTrips(t *testing.T) {
	for kind := fault.Internal; kind <= fault.Canceled; kind++ {
		if codes[kind] == 0 {
			t.Errorf("kind %d has no code", kind)
		}
		want := fault.New(kind, "code", "message").WithDetail("half", 0.5).WithDetail("yes", true)
		got := decodeFault(encodeFault(want))
		if !errors.Is(got, want) || got.Message() != "message" || len(got.Details()) != 2 {
			t.Errorf("fault=%v, want %v", got, want)
		}
	}
}

func TestUnknownLevelIsRejected(t *testing.T) {
	for _, m := range []*workerpb.Read{
		{Shards: []uint32{1}, Level: 2},
		{Shards: []uint32{1}, Level: uint32(consistency.Linearizable), FreshnessMaxNanos: 1},
		{Shards: []uint32{1}, Level: uint32(consistency.None), FreshnessMaxNanos: -1},
		{},
	} {
		if r, err := decodeRead(m); err == nil {
			t.Errorf("%v: taken as %+v", m, r)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte{}, []byte{})
	f.Fuzz(func(_ *testing.T, sent, text []byte) {
		var query workerpb.Query
		if proto.Unmarshal(sent, &query) == nil {
			if q, err := decodeQuery(&query); err == nil {
				var table workerpb.Table
				if proto.Unmarshal(text, &table) == nil {
					_, _ = decodeTable(&table, q)
				}
			}
		}
		var listing workerpb.ListSeriesRequest
		if proto.Unmarshal(text, &listing) == nil {
			_, _ = decodeListing(&listing)
		}
		var read workerpb.Read
		if proto.Unmarshal(text, &read) == nil {
			_, _ = decodeRead(&read)
		}
	})
}

func TestMutatedQueriesAndTables(t *testing.T) {
	for seed := range 5 {
		q := rapid.Custom(drawQuery).Example(seed)
		table := rapid.Custom(func(t *rapid.T) aggregate.Table { return drawTable(t, q) }).Example(seed)
		request, errRequest := proto.Marshal(encodeQuery(q))
		response, errResponse := proto.Marshal(encodeTable(table, q.Detail()))
		if errRequest != nil || errResponse != nil {
			t.Fatal(errRequest, errResponse)
		}
		mutate.Run(t, 200, func(data []byte) {
			if len(data) > len(response)+1024 {
				return // The protobuf package copies a packed list each time its field is repeated.
			}
			if m := new(workerpb.Query); proto.Unmarshal(data, m) == nil {
				_, _ = decodeQuery(m)
			}
			if m := new(workerpb.Table); proto.Unmarshal(data, m) == nil {
				_, _ = decodeTable(m, q)
			}
		}, request, response)
	}
}

func TestRateWithoutNeighboursIsRejected(t *testing.T) {
	q, err := aggregate.NewQuery(aggregate.QuerySpec{Metric: testName(t)})
	if err != nil {
		t.Fatal(err)
	}
	m := encodeQuery(q)
	m.Detail = uint32(aggregate.DetailSteps | aggregate.DetailRates)
	if _, err := decodeQuery(m); err == nil || !strings.Contains(err.Error(), "detail: ") {
		t.Errorf("%v, want a rejection that names the detail", err)
	}
}
