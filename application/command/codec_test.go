package command_test

import (
	"bytes"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/mutate"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

var rewrite = flag.Bool("rewrite", false, "write the golden files again")

// vectors are commands and outcomes whose bytes must never change.
func vectors() (names []string, data [][]byte) {
	add := func(name string, b []byte) {
		names, data = append(names, name), append(data, bytes.Clone(b))
	}
	h := command.Header{Session: 300, Sequence: 1000, Lowest: 990}
	var f command.Frame
	add("register", command.EncodeRegister(0))
	f.EncodeWrite(command.Identity{}, columns())
	add("write", f.Seal(h))
	f.EncodeWrite(command.Identity{Home: 5, Number: 77}, outbound.Columns{
		Keys: []string{"m"}, Series: []uint32{0, 0}, Timestamps: []int64{1, 1001}, Values: []float64{0.5, -0.5},
	})
	add("write keyed micros", f.Seal(h))
	f.EncodeWrite(command.Identity{}, outbound.Columns{
		Keys: []string{"m"}, Series: []uint32{0}, Timestamps: []int64{1_700_000_000_001_000}, Values: []float64{1},
	})
	add("write millis", f.Seal(h))
	key := command.KeyOf("order-1")
	add("mark", command.EncodeMark(0x0123456789abcdef))
	c := columns()
	c.Rule = write.Overwrite
	f.EncodeWrite(command.Identity{}, c)
	add("write replace", f.Seal(h))
	f.EncodeWrite(command.Identity{}, grouped())
	add("write grouped", f.Seal(h))
	f.EncodeDelete(deletion())
	add("delete", f.Seal(h))
	f.EncodeDeleteSeries(deletionByLabel())
	add("delete series", f.Seal(h))
	whole := deletionByLabel()
	whole.WholeRecords = true
	f.EncodeDeleteSeries(whole)
	add("delete whole records", f.Seal(h))
	add("retain", command.EncodeRetain(cutoffs()))
	for _, o := range openings() {
		f.EncodeOpening(o, grouped())
		name := fmt.Sprint("write opening ", o.Whole, o.OnlyKnown)
		if o.Also != (command.KeyID{}) {
			name = "write opening also"
		}
		add(name, f.Seal(h))
	}
	add("claim", command.EncodeClaim(command.Claim{Key: key, Digest: command.Digest{1, 2, 3}}))
	add("claim also", command.EncodeClaim(command.Claim{
		Key: key, Digest: command.Digest{1, 2, 3}, Also: command.KeyOfCaller("a", "order-1"),
	}))
	add("register skipping", command.EncodeRegister(0x01234567))
	add("remove empty", command.EncodeRemoveEmpty())
	add("end", command.EncodeEnd(outbound.Ending{Before: 1_700_000_000_000_000, Limit: 20_000_000}))
	c = grouped()
	c.Limits = outbound.SeriesLimits{Shard: 1_000_000, Metric: 300}
	f.EncodeWrite(command.Identity{}, c)
	add("write limited", f.Seal(h))
	f.EncodeWrite(command.Identity{}, outbound.Columns{
		Keys: []string{
			"m",
		},
		Series:     make([]uint32, 4),
		Timestamps: []int64{1000, 2000, 3000, 4000},
		Rule:       write.Overwrite,
		Values:     []float64{math.Inf(1), math.Inf(-1), metric.NaN, metric.StaleMarker},
	})
	add("write special", f.Seal(h))
	f.EncodeWrite(command.Identity{}, slotted())
	add("write slot", f.Seal(h))
	c = columns()
	c.Rule = write.Merge(merge.Replace)
	f.EncodeWrite(command.Identity{}, c)
	add("write merge", f.Seal(h))
	c.Rule, c.Identities = write.Merge(merge.Union), make([]merge.Identity, len(c.Values))
	c.Identities[0].ID, _ = metric.NewEventID([]byte("order-1"))
	c.Identities[1].Copy = 300
	f.EncodeOpening(openings()[0], c)
	add("write merge with identities", f.Seal(h))
	for _, o := range outcomes() {
		add(fmt.Sprint("outcome ", o.Verdict, o.Key.Finished), command.AppendOutcome(nil, o))
	}
	return names, data
}

// grouped is what gateways send: samples by series, most of which are known.
func grouped() outbound.Columns {
	c := outbound.Columns{Keys: []string{"", "", "new", ""}, Numbers: []uint32{1001, 1002, 0, 7}}
	for series := range uint32(4) {
		for i := range int64(3) {
			c.Series = append(c.Series, series)
			c.Timestamps = append(c.Timestamps, 1_700_000_000_000_000+i*10_000_000+int64(series/2)*1000*i*i)
			c.Values = append(c.Values, float64(4200+10*i-int64(series))/100)
		}
	}
	return c
}

// slotted is a scrape.
func slotted() outbound.Columns {
	const at = 1_700_000_001_200_000
	return outbound.Columns{
		Keys: []string{"up"}, Series: []uint32{0}, Timestamps: []int64{at}, Values: []float64{1},
		Rule: write.Scrape(target.Slot{From: at - 1_200_000, At: at, Until: at + 3_800_000, Succeeded: true}).
			WithoutKeepValues(),
	}
}

func openings() []command.Opening {
	o := command.Opening{
		Key: command.KeyOf("order-1"), Digest: command.Digest{1, 2, 3}, Received: 1_700_000_000_000_001,
	}
	whole := o
	whole.Whole, whole.OnlyKnown = true, true
	also := o
	also.Key, also.Also = command.KeyOfCaller("a", "order-1"), o.Key
	return []command.Opening{o, whole, also}
}

func deletion() outbound.Deletion {
	name, _ := metric.New("cpu")
	from, to := metric.Timestamp(-1), metric.Timestamp(1_700_000_000_000_000)
	span, _ := calendar.NewTimeRange(&from, &to)
	return outbound.Deletion{Metric: name, Range: span}
}

func deletionByLabel() outbound.Deletion {
	d := deletion()
	other, _ := metric.New("mem")
	d.Others = []metric.Metric{other}
	d.Matchers, _ = metric.NewSelection([]metric.Matcher{
		{Key: "host", Op: metric.MatchAnyOf, Values: []string{"a", "b"}},
		{Key: "user", Op: metric.MatchNotPattern, Values: []string{""}},
	})
	return d
}

func TestDeleteSeriesRoundTrip(t *testing.T) {
	var f command.Frame
	want := deletionByLabel()
	f.EncodeDeleteSeries(want)
	h, body, err := command.DecodeHeader(f.Seal(command.Header{Session: 1, Sequence: 1, Lowest: 1}))
	if err != nil || h.Kind == command.Delete { // An older node must not take it for one of the whole metric.
		t.Fatalf("header=%+v, %v", h, err)
	}
	got, err := command.DecodeDelete(h, body)
	if err != nil || !slices.Equal(got.Metrics(), want.Metrics()) || got.Range != want.Range ||
		!cmp.Equal(got.Matchers.List(), want.Matchers.List()) {
		t.Fatalf("deletion=%+v, %v, want %+v", got, err, want)
	}
}

func cutoffs() metric.Cutoffs {
	return metric.Cutoffs{Epoch: 300, Default: metric.TimestampMin, Rules: []metric.CutoffRule{
		{Pattern: "debug_*", Before: 1_700_000_000_000_000}, {Pattern: "?", Before: metric.TimestampMin},
	}}
}

func outcomes() []command.Outcome {
	record := command.KeyRecord{Number: 77, Received: -5}
	finished := command.KeyRecord{Number: 77, Received: 5, Finished: true, Stored: 12}
	return []command.Outcome{
		{Verdict: command.Applied},
		{Verdict: command.Registered, Session: 300},
		{Verdict: command.KeyKnown, Key: record},
		{Verdict: command.KeyKnown, Key: finished},
		{Verdict: command.KeyExpired},
		{Verdict: command.Absent},
		{Verdict: command.KeyHeld, Key: finished, Home: 300},
		{Verdict: command.SeriesRejected, Missing: []uint32{0, 1, 300}},
		{Verdict: command.KeyKnown, Key: finished, Missing: []uint32{7}},
		{Verdict: command.Deleted, Samples: 300},
		{Verdict: command.Merged, Merge: merge.Result{
			Overwritten: 2, Differing: 1,
			Fates: []merge.Fate{merge.Added, merge.Present, merge.Replaced, merge.Conflict},
		}},
	}
}

func TestGolden(t *testing.T) {
	names, data := vectors()
	var b strings.Builder
	for i := range names {
		fmt.Fprintf(&b, "%s: %s\n", names[i], hex.EncodeToString(data[i]))
	}
	path := filepath.Join("testdata", "v4.txt")
	if *rewrite {
		if err := os.WriteFile(path, []byte(b.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), b.String()); diff != "" {
		t.Fatalf("the format changed (-want +got):\n%s", diff)
	}
}

// golden reads a golden file, which is all that is left of the writer of an earlier version.
func golden(t *testing.T, file string) map[string][]byte {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", file))
	if err != nil {
		t.Fatal(err)
	}
	data := map[string][]byte{}
	for line := range strings.Lines(string(text)) {
		name, encoded, _ := strings.Cut(strings.TrimSpace(line), ": ")
		if data[name], err = hex.DecodeString(encoded); err != nil {
			t.Fatal(err)
		}
	}
	return data
}

// TestVersion3 reads what version 3 wrote: as today.
func TestVersion3(t *testing.T) {
	names, now := vectors()
	for name, data := range golden(t, "v3.txt") {
		if strings.HasPrefix(name, "outcome") {
			continue
		}
		h, body, err := command.DecodeHeader(data)
		if wasKey(t, h, body) {
			continue
		}
		if latest := now[slices.Index(names, name)]; err != nil || h.Version != 3 || h.DropsExpired() ||
			!bytes.Equal(latest[1:], data[1:]) {
			t.Errorf("%s: header %+v, %v; %x, want %x but for the version", name, h, err, latest, data)
		}
	}
}

// TestVersion2 reads what version 2 wrote: as today, except for cut-offs without an epoch, and writes that drop expired
// samples.
func TestVersion2(t *testing.T) {
	names, now := vectors()
	for name, data := range golden(t, "v2.txt") {
		if strings.HasPrefix(name, "outcome") {
			continue
		}
		h, body, err := command.DecodeHeader(data)
		if err != nil || h.Version != 2 || !h.DropsExpired() {
			t.Errorf("%s: header %+v, %v", name, h, err)
		}
		if wasKey(t, h, body) {
			continue
		}
		if name == "retain" {
			want := cutoffs()
			want.Epoch = 0
			if c, err := command.DecodeRetain(h, body); err != nil || !c.Equal(want) {
				t.Errorf("retain=%+v, %v, want %+v", c, err, want)
			}
			continue
		}
		latest := now[slices.Index(names, name)]
		if h, _, err := command.DecodeHeader(latest); err != nil || h.DropsExpired() ||
			!bytes.Equal(latest[1:], data[1:]) {
			t.Errorf("%s: %x, %v, want %x but for the version", name, latest, err, data)
		}
	}
}

// wasKey checks a Begin or a Finish of the golden files, which version 4 does not write. Others it leaves alone.
func wasKey(t *testing.T, h command.Header, body []byte) bool {
	t.Helper()
	switch h.Kind {
	case command.Begin:
		want := command.BeginBody{
			Key: command.KeyOf("order-1"), Digest: [32]byte{1, 2, 3}, Received: 1_700_000_000_000_001,
		}
		if got, err := command.DecodeBegin(body); err != nil || got != want {
			t.Errorf("begin %+v, %v, want %+v", got, err, want)
		}
	case command.Finish:
		want := command.FinishBody{Key: command.KeyOf("order-1"), Number: 77, Stored: 12}
		if got, err := command.DecodeFinish(body); err != nil || got != want {
			t.Errorf("finish %+v, %v, want %+v", got, err, want)
		}
	default:
		return false
	}
	return true
}

// bitwise distinguishes -0 from 0.
var bitwise = cmp.Comparer(func(a, b float64) bool { return math.Float64bits(a) == math.Float64bits(b) })

func TestBodiesRoundTrip(t *testing.T) {
	h := command.Header{Session: 1, Sequence: 1, Lowest: 1}
	var f command.Frame
	f.EncodeDelete(deletion())
	_, body, err := command.DecodeHeader(f.Seal(h))
	if err != nil {
		t.Fatal(err)
	}
	if d, err := command.DecodeDelete(h, body); err != nil || !reflect.DeepEqual(d, deletion()) {
		t.Fatalf("delete=%+v, %v, want %+v", d, err, deletion())
	}
	got, body, err := command.DecodeHeader(command.EncodeRetain(cutoffs()))
	if err != nil {
		t.Fatal(err)
	}
	if c, err := command.DecodeRetain(got, body); err != nil || !cmp.Equal(c, cutoffs()) {
		t.Fatalf("retain=%+v, %v, want %+v", c, err, cutoffs())
	}
	for _, o := range outcomes() {
		if got, err := command.DecodeOutcome(command.AppendOutcome(nil, o)); err != nil || !cmp.Equal(got, o) {
			t.Fatalf("outcome=%+v, %v, want %+v", got, err, o)
		}
	}
	for _, o := range openings() {
		f.EncodeOpening(o, columns())
		got, body, err := command.DecodeHeader(f.Seal(h))
		if err != nil {
			t.Fatal(err)
		}
		if opening, ok := command.DecodeOpening(got, body); !ok || opening != o {
			t.Fatalf("opening=%+v, %v, want %+v", opening, ok, o)
		}
		if identity, c, err := new(command.Decoder).Write(got, body); err != nil || !identity.IsNone() ||
			!cmp.Equal(c, columns(), sameRules) {
			t.Fatalf("%+v %+v, %v, want %+v", identity, c, err, columns())
		}
	}
	claim := command.Claim{Key: command.KeyOf("k"), Digest: command.Digest{9}}
	for _, claim.Also = range []command.KeyID{{}, command.KeyOfCaller("a", "k")} {
		data := command.EncodeClaim(claim)
		if got, err := command.DecodeClaim(data); err != nil || got != claim {
			t.Fatalf("claim=%v, %v, want %v", got, err, claim)
		}
		for _, other := range [][]byte{data[1:], append(data, 0)} {
			if _, err := command.DecodeClaim(other); !errors.Is(err, command.ErrMalformed) {
				t.Fatalf("a claim of %d bytes: %v, want malformed", len(other), err)
			}
		}
	}
	if a, b := command.KeyOf("a"), command.KeyOf("b"); a == b || a.Hash() == b.Hash() {
		t.Fatal("different keys have equal ids")
	}
}

// TestAnyColumnsRoundTrip draws columns of every shape and seals them more than once.
func TestAnyColumnsRoundTrip(t *testing.T) {
	var f command.Frame
	var d command.Decoder
	property.Check(t, func(t *rapid.T) {
		keys := rapid.SliceOfNDistinct(rapid.StringN(1, 20, 80), 1, 20, rapid.ID).Draw(t, "keys")
		var numbers []uint32
		if rapid.Bool().Draw(t, "numbered") {
			numbers = numbered(t, keys)
		}
		n := rapid.IntRange(1, 60).Draw(t, "samples")
		unit := rapid.SampledFrom([]int64{1, 1000, 1_000_000}).Draw(t, "unit")
		want := outbound.Columns{Keys: keys, Numbers: numbers}
		want.Rule = rapid.SampledFrom([]write.Rule{write.Append, write.Overwrite, write.KeepTies}).Draw(t, "rule")
		for len(want.Series) < n {
			series := uint32(rapid.IntRange(0, len(keys)-1).Draw(t, "series"))
			at := rapid.Int64Range(int64(metric.TimestampMin), int64(metric.TimestampMax)).Draw(t, "at") / unit * unit
			step := rapid.SampledFrom([]int64{0, 1, 1000, 10_000_000, -5}).Draw(t, "step")
			for range rapid.IntRange(1, 6).Draw(t, "run") {
				want.Series = append(want.Series, series)
				want.Timestamps = append(want.Timestamps, at)
				want.Values = append(want.Values, anyValue().Draw(t, "value"))
				at = max(min(at+step, int64(metric.TimestampMax)), int64(metric.TimestampMin))
			}
		}
		var identity command.Identity
		if rapid.Bool().Draw(t, "keyed") {
			identity.Home = shard.ID(rapid.IntRange(0, shard.CountMax-1).Draw(t, "home"))
			identity.Number = rapid.Uint64Min(1).Draw(t, "number")
		}
		f.EncodeWrite(identity, want)
		h := command.Header{
			Version: command.Version, Kind: command.Write, Session: rapid.Uint64Min(1).Draw(t, "session"),
		}
		h.Sequence = rapid.Uint64Min(1).Draw(t, "sequence")
		h.Lowest = rapid.Uint64Range(1, h.Sequence).Draw(t, "lowest")
		f.Seal(command.Header{Session: math.MaxUint64, Sequence: math.MaxUint64, Lowest: 1})
		data := f.Seal(h)
		if len(data) > f.Len() {
			t.Fatalf("%d bytes, more than Len says: %d", len(data), f.Len())
		}
		gotHeader, body, err := command.DecodeHeader(data)
		if err != nil || gotHeader != h {
			t.Fatalf("header=%+v, %v, want %+v", gotHeader, err, h)
		}
		gotIdentity, got, err := d.Write(gotHeader, body)
		if err != nil || gotIdentity != identity {
			t.Fatalf("identity=%+v, %v, want %+v", gotIdentity, err, identity)
		}
		if diff := cmp.Diff(want, got, bitwise, sameRules); diff != "" {
			t.Fatalf("columns differ (-want +got):\n%s", diff)
		}
	})
}

// numbered replaces some of keys, which it clears, by numbers; at least one if it replaces any.
func numbered(t *rapid.T, keys []string) []uint32 {
	numbers := make([]uint32, len(keys))
	numbers[0], keys[0] = rapid.Uint32Min(1).Draw(t, "number"), ""
	for i := range keys {
		if rapid.Bool().Draw(t, "numbered") {
			numbers[i], keys[i] = rapid.Uint32Min(1).Draw(t, "number"), ""
		}
	}
	return numbers
}

// anyValue draws what people measure and what they do not.
func anyValue() *rapid.Generator[float64] {
	return rapid.OneOf(
		rapid.Map(rapid.IntRange(-100_000, 100_000), func(n int) float64 { return float64(n) / 100 }),
		rapid.Map(rapid.IntRange(-100, 100), func(n int) float64 { return float64(n) }),
		rapid.Map(rapid.Int64(), func(n int64) float64 { return float64(n) / 10_000 }),
		rapid.Float64Range(-math.MaxFloat64, math.MaxFloat64),
		rapid.SampledFrom([]float64{
			0, math.Copysign(0, -1), 1 << 52, 1<<52 - 0.5, -1 << 52, 1 << 53, 0.1 + 0.2, math.SmallestNonzeroFloat64,
		}),
	)
}

// TestEveryCutIsRejected cuts each golden vector short at every byte, and lengthens it by one.
func TestEveryCutIsRejected(t *testing.T) {
	names, data := vectors()
	for i, whole := range data {
		for n := range len(whole) {
			if names[i] == "claim also" && n == len(whole)-len(command.KeyID{}) { // is a claim, too
				continue
			}
			if err := decodeAny(names[i], whole[:n:n]); !errors.Is(err, command.ErrMalformed) {
				t.Errorf("%s cut to %d of %d bytes: %v, want malformed", names[i], n, len(whole), err)
			}
		}
		if err := decodeAny(names[i], append(bytes.Clone(whole), 0)); !errors.Is(err, command.ErrMalformed) {
			t.Errorf("%s with a byte more: %v, want malformed", names[i], err)
		}
		if err := decodeAny(names[i], whole); err != nil {
			t.Errorf("%s: %v", names[i], err)
		}
	}
}

func decodeAny(name string, data []byte) error {
	if strings.HasPrefix(name, "outcome") {
		_, err := command.DecodeOutcome(data)
		return err
	}
	if strings.HasPrefix(name, "claim") {
		_, err := command.DecodeClaim(data)
		return err
	}
	h, body, err := command.DecodeHeader(data)
	if err != nil {
		return err
	}
	switch h.Kind {
	case command.Begin:
		_, err = command.DecodeBegin(body)
	case command.Finish:
		_, err = command.DecodeFinish(body)
	case command.Write:
		_, _, err = new(command.Decoder).Write(h, body)
	case command.Delete, command.DeleteSeries:
		_, err = command.DecodeDelete(h, body)
	case command.Retain:
		_, err = command.DecodeRetain(h, body)
	case command.Bound:
		_, err = command.DecodeBound(body)
	case command.Load:
		_, _, err = new(command.Decoder).Load(body)
	case command.End:
		_, err = command.DecodeEnd(body)
	case command.MoveCursor:
		_, err = command.DecodeMoveCursor(body)
	case command.Register, command.Mark, command.RemoveEmpty:
	}
	return err
}

// TestHostileCommandsAreRejected are commands that are whole but say what cannot be.
func TestHostileCommandsAreRejected(t *testing.T) {
	f := func(what string, data ...byte) {
		t.Helper()
		if err := decodeAny("command", data); !errors.Is(err, command.ErrMalformed) {
			t.Errorf("%s: %v, want malformed", what, err)
		}
	}
	f("version 1", 1, 1, 0, 0, 0)
	f("a later version", 5, 1, 0, 0, 0)
	f("a claim of version 3", append([]byte{3, 8, 0, 0, 0}, make([]byte, 24)...)...)
	f("a claim without digest", append([]byte{4, 8, 0, 0, 0}, make([]byte, 16)...)...)
	f("an opening under an identity", append([]byte{4, 2, 1, 1, 0, 5, 1, 1}, make([]byte, 40)...)...)
	f("a whole request without opening", 4, 2, 1, 1, 0, 8, 1, 0, 1, 'm', 1, 8, 1, 0, 0)
	f("a removal of version 3", 3, 9, 0, 0, 0)
	f("a removal with a body", 4, 9, 0, 0, 0, 1)
	f("a deletion of no metric", 2, 6, 1, 1, 0, 0, 0, 0)
	f("a deletion of a bad name", 2, 6, 1, 1, 0, 1, 7, 0, 0)
	f("a deletion that ends before it begins", 2, 6, 1, 1, 0, 1, 'm', 4, 2)
	f("a deletion without session", 2, 6, 0, 0, 0, 1, 'm', 0, 0)
	f("cut-offs in a session", 2, 7, 1, 1, 0, 0, 0)
	f("cut-offs without an epoch", 3, 7, 0, 0, 0, 0, 0)
	f("too many rules", 2, 7, 0, 0, 0, 0, 101)
	f("a rule without pattern", 2, 7, 0, 0, 0, 0, 1, 0, 0)
	f("more rules than bytes", 2, 7, 0, 0, 0, 0, 9)
	f("an unknown kind", 2, 10, 1, 1, 0)
	f("a registration in a session", 2, 1, 5, 0, 0)
	f("a registration with a sequence", 4, 1, 5, 1, 0)
	f("a registration that skips 2^32 ids", 4, 1, 0x80, 0x80, 0x80, 0x80, 0x10, 0, 0)
	f("no session", 2, 2, 0, 1, 0)
	f("sequence 0", 2, 2, 1, 0, 0)
	f("a lowest of 0", 2, 2, 1, 1, 1)
	f("finish of number 0", append([]byte{2, 4, 1, 1, 0}, make([]byte, 18)...)...)
}

// TestHostileWritesAreRejected are what version 2 does not allow.
func TestHostileWritesAreRejected(t *testing.T) {
	f := func(what string, body ...byte) {
		t.Helper()
		if err := decodeAny("command", append([]byte{2, 2, 1, 1, 0}, body...)); !errors.Is(err, command.ErrMalformed) {
			t.Errorf("%s: %v, want malformed", what, err)
		}
	}
	const head = 1 << 3 // the next series
	f("unknown flags", 4, 1, 0, 1, 'm', 1, head, 1, 6, 0, 0)
	f("identity number 0", 1, 0, 0, 1, 0, 1, 'm', 1, head, 1, 6, 0, 0)
	f("a home beyond all shards", 1, 0x80, 0x20, 1, 1, 0, 1, 'm', 1, head, 1, 6, 0, 0)
	f("no series", 0, 0, 1, head, 1, 6, 0, 0)
	f("more series than bytes", 0, 0x7f, 0, 1, 'm', 1, head, 1, 6, 0, 0)
	f("a number below zero", 0, 1, 2, 1, head, 1, 6, 0, 0)
	f("a number too large", 0, 1, 0xff, 0xff, 0xff, 0xff, 0x1f, 1, head, 1, 6, 0, 0)
	f("an empty key", 0, 1, 0, 0, 1, head, 1, 6, 0, 0)
	f("a key too long", 0, 1, 0, 0x81, 0x40, 'm')
	f("longer keys than bytes", 0, 1, 0, 0x7f, 'm')
	f("no samples", 0, 1, 0, 1, 'm', 0)
	f("more samples than bytes", 0, 1, 0, 1, 'm', 0x7f, head, 1, 6, 0, 0)
	f("more samples in a run than in all", 0, 1, 0, 1, 'm', 1, head, 2, 6, 0, 0, 0, 0)
	f("fewer samples in the runs than announced", 0, 1, 0, 1, 'm', 2, head, 1, 6, 0, 0)
	f("a run without samples", 0, 1, 0, 1, 'm', 1, head, 0, 6, 0, 0)
	f("a run as long as none", 0, 1, 0, 1, 'm', 1, head|1<<4, 6, 0, 0)
	f("an unknown head", 0, 1, 0, 1, 'm', 1, head|1<<6, 1, 6, 0, 0)
	f("a series beyond all", 0, 1, 0, 1, 'm', 1, 0, 1, 1, 6, 0, 0)
	f("the times of no run", 0, 1, 0, 1, 'm', 1, head|1<<5, 1, 0)
	f("the times of a shorter run", 0, 1, 0, 1, 'm', 3, head, 1, 6, 0, 0, 1<<5, 0, 2, 0, 0)
	f("unknown times", 0, 1, 0, 1, 'm', 1, head, 1, 8, 0, 0)
	f("an unknown unit", 0, 1, 0, 1, 'm', 1, head, 1, 3, 0, 0)
	f("a time out of range", 0, 1, 0, 1, 'm', 1, head, 1, 6, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01, 0)
	f("a second time out of range", 0, 1, 0, 1, 'm', 2, head, 2, 6, 0, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01, 0, 0)
	f("an unknown coding", 0, 1, 0, 1, 'm', 1, head|5, 1, 6, 0, 0)
	f("a whole number too long", 0, 1, 0, 1, 'm', 1, head, 1, 6, 0, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff,
		0xff, 0xff, 0x02)
	if err := decodeAny("command", []byte{2, 2, 1, 1, 0, 0, 1, 0, 1, 'm', 1, head, 1, 6, 0, 0}); err != nil {
		t.Errorf("the form that these break: %v", err)
	}
}

func TestVerdictsHaveFaults(t *testing.T) {
	f := func(v command.Verdict, kind fault.Kind, code string) {
		t.Helper()
		err := v.Fault()
		if err == nil || err.Kind() != kind || err.Code() != code || err.Message() == "" {
			t.Errorf("verdict %d is %v, want kind %d code %s", v, err, kind, code)
		}
	}
	f(command.SeriesLimit, fault.Unprocessable, "series_limit")
	f(command.SeriesRejected, fault.Unprocessable, "series_limit")
	f(command.SeriesRemoved, fault.Unavailable, "series_removed")
	f(command.Archived, fault.Unprocessable, "timestamp_archived")
	f(command.Expired, fault.Unprocessable, "timestamp_expired")
	f(command.KeyReused, fault.Unprocessable, "idempotency_key_reused")
	f(command.KeysFull, fault.Exhausted, "idempotency_window_full")
	f(command.KeyExpired, fault.Conflict, "idempotency_key_expired")
	f(command.SessionUnknown, fault.Unavailable, "session_unknown")
	f(command.SessionsFull, fault.Exhausted, "session_window_full")
	f(command.Verdict(200), fault.Internal, "unknown_outcome")
	for _, v := range []command.Verdict{command.Applied, command.Duplicate, command.Registered, command.KeyKnown} {
		if err := v.Fault(); err != nil {
			t.Errorf("verdict %d is %v, want none", v, err)
		}
	}
}

// FuzzDecode feeds any bytes to every decoder: none panics, and what decodes encodes to the same
// content again.
func FuzzDecode(f *testing.F) {
	_, data := vectors()
	for _, d := range data {
		f.Add(d)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if o, err := command.DecodeOutcome(data); err == nil {
			if again, err := command.DecodeOutcome(command.AppendOutcome(nil, o)); err != nil || !cmp.Equal(again, o) {
				t.Fatalf("outcome %+v came back as %+v, %v", o, again, err)
			}
		}
		h, body, err := command.DecodeHeader(data)
		if err != nil {
			return
		}
		_, _ = command.DecodeBegin(body)
		_, _ = command.DecodeFinish(body)
		_, _ = command.DecodeDelete(h, body)
		_, _ = command.DecodeRetain(h, body)
		identity, columns, err := new(command.Decoder).Write(h, body)
		if err != nil {
			return
		}
		var frame command.Frame
		frame.EncodeWrite(identity, columns)
		h, body, err = command.DecodeHeader(frame.Seal(command.Header{
			Session: 1, Sequence: max(h.Sequence, 1), Lowest: 1,
		}))
		if err != nil {
			t.Fatal(err)
		}
		gotIdentity, got, err := new(command.Decoder).Write(h, body)
		sameID := cmp.Comparer(func(a, b metric.EventID) bool { return a == b })
		if err != nil || gotIdentity != identity || !cmp.Equal(got, columns, bitwise, sameID, sameRules) {
			t.Fatalf("%+v %+v came back as %+v %+v, %v", identity, columns, gotIdentity, got, err)
		}
	})
}

func TestDeletionAllocatesOnlyForItsBytes(t *testing.T) {
	// The metric cpu, a range, no other metric, and a matcher that announces 100,000 values but has none.
	body := []byte("\x03cpu\x00\x02\x00\x01\x04host\x01\xa0\x8d\x06")
	var err error
	header := command.Header{Kind: command.DeleteSeries}
	allocated := mutate.Allocated(func() { _, err = command.DecodeDelete(header, body) })
	if !errors.Is(err, command.ErrMalformed) || allocated > 1<<20 {
		t.Errorf("%v after %d bytes", err, allocated)
	}
}

func TestMutatedCommands(t *testing.T) {
	_, valid := vectors()
	mutate.Run(t, 100, func(data []byte) {
		_, _ = command.DecodeOutcome(data)
		_, _ = command.DecodeClaim(data)
		h, body, err := command.DecodeHeader(data)
		if err != nil {
			return
		}
		_, _ = command.DecodeBegin(body)
		_, _ = command.DecodeFinish(body)
		_, _ = command.DecodeBound(body)
		_, _ = command.DecodeEnd(body)
		_, _ = command.DecodeDelete(h, body)
		_, _ = command.DecodeRetain(h, body)
		_, _, _ = new(command.Decoder).Write(h, body)
	}, valid...)
}
