package upload

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/revision"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

type memorySpool struct{ bytes.Buffer }

func (m *memorySpool) ReadAt(p []byte, at int64) (int, error) {
	return bytes.NewReader(m.Bytes()).ReadAt(p, at)
}

type input struct {
	inbound.ImportInput // only the advice calls its other methods

	read, streamed []row
	identity       inbound.ImportIdentity
}

func (i input) Identity() inbound.ImportIdentity { return i.identity }

func (i input) Read(_ context.Context, visit func(row) error) error   { return each(i.read, visit) }
func (i input) Stream(_ context.Context, visit func(row) error) error { return each(i.streamed, visit) }

func each(rows []row, visit func(row) error) error {
	for _, r := range rows {
		if err := visit(r); err != nil {
			return err
		}
	}
	return nil
}

// server applies the modes in the simplest way.
type server struct {
	outbound.ImportTarget // only the advice calls its other methods

	values   map[slot][]float64
	scanned  []row
	removed  []string
	requests []int // their sizes
	failAt   int   // number of the request whose response is lost
}

func newServer() *server { return &server{values: map[slot][]float64{}} }

var errLost = errors.New("lost")

func count(values []float64, value float64) int {
	return len(slices.DeleteFunc(slices.Clone(values), func(v float64) bool { return v != value }))
}

func (s *server) Send(_ context.Context, rows []row) error {
	sent := map[slot][]float64{}
	for _, r := range rows {
		at := slotOf(r)
		sent[at] = append(sent[at], r.Value)
		switch mode := rows[0].Mode; {
		case at.id != "":
			if mode == merge.Replace || s.values[at] == nil {
				s.values[at] = []float64{r.Value}
			}
		case mode == merge.Append:
			s.values[at] = append(s.values[at], r.Value)
		case mode == merge.Replace:
			s.values[at] = sent[at]
		case count(s.values[at], r.Value) < max(int(r.Copy), count(sent[at], r.Value)):
			s.values[at] = append(s.values[at], r.Value)
		}
	}
	s.requests = append(s.requests, len(rows))
	if len(s.requests) == s.failAt {
		return errLost
	}
	return nil
}

// Scan ignores the tags of a selection, which only spare reads.
func (s *server) Scan(_ context.Context, of guess.Selection, limit int, visit func(rawdata.Run)) error {
	visited := 0
	for _, r := range s.scanned {
		if r.At < of.From || r.At > of.To || (limit > 0 && visited >= limit) {
			continue
		}
		values := append(metric.AppendEventID(nil, r.ID), r.Value)
		visited += len(values)
		visit(rawdata.Run{Series: r.Series, Times: slices.Repeat([]int64{int64(r.At)}, len(values)), Values: values})
	}
	return nil
}

func (s *server) DeleteMissing(_ context.Context, diff *revision.Diff) error {
	for _, d := range diff.Deletions {
		s.removed = append(s.removed, fmt.Sprintf("%s %d-%d", d.Series.Key(), d.Times.From/1000, d.Times.To/1000))
		maps.DeleteFunc(s.values, func(at slot, _ []float64) bool {
			return at.key == d.Series.Key() && d.Times.Contains(int64(at.at))
		})
	}
	return nil
}

func (*server) CheckRemoval(context.Context, row) error { return nil }

func (s *server) Remove(_ context.Context, event row, lacks []string) error {
	s.removed = append(s.removed, fmt.Sprint(event.Series.Key(), lacks))
	return nil
}

func newRow(tag string, at metric.Timestamp, value float64, id string) row {
	r := row{At: at, Value: value, Mode: merge.Replace}
	r.Series, _ = metric.ParseSeriesKey(fmt.Sprintf("m{c=%q}", tag))
	r.ID, _ = metric.NewEventID([]byte(id))
	return r
}

// TestAnyLimitsActLikeOneRequest also checks the order of ties, and that an interrupted import can be repeated.
func TestAnyLimitsActLikeOneRequest(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		mode := rapid.SampledFrom([]merge.Mode{merge.Union, merge.Replace}).Draw(t, "mode")
		rows := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) row {
			r := newRow(rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "tag"),
				rapid.SampledFrom([]metric.Timestamp{-1, 0, 1, 20 * minute}).Draw(t, "at"),
				float64(rapid.IntRange(0, 2).Draw(t, "value")),
				rapid.SampledFrom([]string{"", "", "", "x", "y"}).Draw(t, "id"))
			r.Mode = mode
			if !r.ID.IsZero() { // An ID with two values would stop the import.
				r.Value = 1
			}
			return r
		}), 40, 200)
		before, file := rows.Draw(t, "before"), rows.Draw(t, "file")
		l := limits{
			runBytes: rapid.IntRange(1, 9000).Draw(t, "run"), dictionaryBytes: rapid.IntRange(0, 900).Draw(t, "series"),
			requestRows: rapid.IntRange(1, 6).Draw(t, "request"), tiesMax: 6,
		}
		got, want, ctx := newServer(), newServer(), t.Context()
		_ = errors.Join(got.Send(ctx, before), want.Send(ctx, before), want.Send(ctx, file))
		got.requests, got.failAt = nil, rapid.IntRange(1, 6).Draw(t, "failure")
		in := input{read: file, identity: inbound.ImportIdentity{Adds: true}} // The IDs repeat.
		for _, wantErr := range []error{errLost, nil, nil} {
			if _, err := (uploader{got, &memorySpool{}, l}).Upload(ctx, in); !errors.Is(err, wantErr) {
				t.Fatalf("error %v, want %v", err, wantErr)
			}
		}
		if !maps.EqualFunc(got.values, want.values, slices.Equal) || slices.Max(got.requests) > l.tiesMax {
			t.Fatalf("requests of %v rows\n got %v\nwant %v", got.requests, got.values, want.values)
		}
	})
}

func TestNativeRequestsHaveWholeMillisecondsOfOneRecord(t *testing.T) {
	var rows []row
	for record, times := range [][]metric.Timestamp{{0, 1, 2, 1000}, {1000}} {
		for _, at := range times {
			r := newRow("a", at, 1, "")
			r.Mode, r.Source = merge.Restore, uint32(record)
			rows = append(rows, r)
		}
	}
	s := newServer()
	_, err := uploader{s, nil, limits{requestRows: 2, tiesMax: 9}}.Upload(t.Context(), input{streamed: rows})
	if want := []int{3, 1, 1}; err != nil || !slices.Equal(s.requests, want) {
		t.Errorf("requests of %v rows, %v; want %v", s.requests, err, want)
	}
}

func TestSpreadsheetsChangeRows(t *testing.T) {
	f := func(stops bool, stored row, file ...row) {
		t.Helper()
		s := newServer()
		s.scanned = []row{stored}
		_, err := New(s, nil).Upload(t.Context(), input{read: file})
		_, isDoubling := errors.AsType[*inbound.DoublingError](err)
		if (isDoubling || fault.KindOf(err) == fault.Invalid) != stops || (len(s.requests) == 0) != stops {
			t.Errorf("%v over %v: %v after %d requests, want stops=%v",
				slotOf(file[0]), slotOf(stored), err, len(s.requests), stops)
		}
	}
	const at = minute + 1_123_756
	for _, c := range [][2]string{
		{"00042", "42"},
		{"1.10", "1.1"},
		{"+49170", "49170"},
		{"+x", "'+x"},
		{"true", "TRUE"},
		{"1234567890123456789", "1234567890123450000"},
		{"1234567890123", "1.23457E+12"},
	} {
		stored := newRow(c[0], at, 1, "")
		f(true, stored, newRow(c[1], at, 2, ""))
		f(false, stored, newRow(c[1], at, 1, ""), stored)
		f(true, newRow("a", at, 1, c[0]), newRow("a", minute, 1, c[1]))
	}
	plain := newRow("a", at, 1, "")
	for _, rounded := range []metric.Timestamp{at - 756, minute + second, minute} {
		f(true, plain, newRow("a", rounded, 1, ""))
	}
	f(false, plain, newRow("a", at, 2, ""), newRow("b", at, 1, ""))
	f(true, newRow("a", at, 1, "x"), plain)
	f(false, newRow("a", at, 1, "x"), newRow("a", at, 1, "y"))
	f(true, newRow("a", at, 1, "x"), newRow("a", minute, 2, "x"))
	f(true, plain, newRow("a", at, 1, "x"))
	f(false, plain, newRow("a", at, 2, "x"))
	added := newRow("'+x", at, 1, "")
	added.Mode = merge.Union
	f(true, newRow("+x", at, 1, ""), added)
	added = newRow("a", at, 1, "'-5")
	added.Mode = merge.Union
	f(true, newRow("a", at, 1, "-5"), added)
}

func TestDroppedSecondsStop(t *testing.T) {
	for _, raise := range []float64{0, 1000} {
		s := newServer()
		var file []row
		for i := range metric.Timestamp(100) {
			at := i * 7 * second
			s.scanned = append(s.scanned, newRow("a", at, float64(i), ""))
			file = append(file, newRow("a", at/minute*minute, float64(i)+raise, ""))
		}
		if _, err := New(s, nil).Upload(t.Context(), input{read: file}); err == nil || len(s.requests) > 0 {
			t.Errorf("values raised by %v: %v after %d requests, want a stop", raise, err, len(s.requests))
		}
	}
}

func TestPartsOfAPipeAreStoredOneByOne(t *testing.T) {
	rows := []row{newRow("a", 2, 1, ""), newRow("a", 2, 2, ""), newRow("a", 1, 3, ""), newRow("a", 2, 4, "")}
	for i := range rows {
		rows[i].IsPoint, rows[i].BeginsPart = true, i == 2
	}
	s := newServer()
	reply, err := New(s, nil).Upload(t.Context(), input{read: rows})
	if err != nil || reply.Superseded != 1 || !slices.Equal(s.requests, []int{1, 2}) ||
		s.values[slotOf(rows[0])][0] != 4 {
		t.Errorf("%v in requests of %v rows, %d superseded, %v", s.values, s.requests, reply.Superseded, err)
	}
}
