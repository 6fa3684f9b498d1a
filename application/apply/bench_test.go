package apply_test

import (
	"bytes"
	"context"
	"fmt"
	"runtime"
	"strconv"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/application/apply"
	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// nowhere is storage that discards everything.
type nowhere struct {
	outbound.ShardWriter
	outbound.ShardKeeper
	outbound.ShardReader
}

func (nowhere) Append(context.Context, shard.ID, outbound.Columns) error { return nil }
func (nowhere) NeedsCut(shard.ID) bool                                   { return false }
func (nowhere) Cut(shard.ID, outbound.AppliedState)                      {}

// BenchmarkApply applies entries of as many commands as sub-benchmarks say, of 1250 or 1 samples.
func BenchmarkApply(b *testing.B) {
	for _, shape := range []struct{ commands, samples int }{{1, 1250}, {64, 1}, {1, 1}} {
		b.Run(fmt.Sprintf("commands=%d/samples=%d", shape.commands, shape.samples), func(b *testing.B) {
			m := apply.New(optionsOver(nowhere{}))
			if err := m.Restore(b.Context(), 0, outbound.AppliedState{}); err != nil {
				b.Fatal(err)
			}
			register := []inbound.Entry{{Index: 1, Commands: [][]byte{command.EncodeRegister(0)}}}
			if _, err := m.Apply(b.Context(), 0, register); err != nil {
				b.Fatal(err)
			}
			frames := make([]command.Frame, shape.commands)
			for i := range frames {
				frames[i].EncodeWrite(command.Identity{}, series(shape.samples))
			}
			entries := []inbound.Entry{{Index: 1, Commands: make([][]byte, shape.commands)}}
			sequence := uint64(0)
			b.ReportAllocs()
			for b.Loop() {
				entries[0].Index++
				for i := range frames {
					sequence++
					entries[0].Commands[i] = frames[i].Seal(at(1, sequence, sequence))
				}
				outcomes, err := m.Apply(b.Context(), 0, entries)
				if err != nil || outcomes[0][1] != byte(command.Applied) {
					b.Fatal(outcomes, err)
				}
			}
			samples := float64(b.N) * float64(shape.commands*shape.samples)
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/samples, "ns/sample")
		})
	}
}

func series(samples int) outbound.Columns {
	var c outbound.Columns
	for i := range samples {
		c.Keys = append(c.Keys, fmt.Sprintf(`cpu_usage{host="host_%d"}`, i))
		c.Series = append(c.Series, uint32(i))
		c.Timestamps = append(c.Timestamps, 1_700_000_000_000_000)
		c.Values = append(c.Values, float64(i)/100)
	}
	return c
}

// filed is storage that keeps pages, as a file does.
type filed struct {
	nowhere
	pages map[uint64][]byte
	bytes int
}

func (f *filed) Cut(_ shard.ID, state outbound.AppliedState) {
	for _, p := range state.Pages {
		if p.Data != nil {
			f.pages[p.Number] = bytes.Clone(p.Data)
			f.bytes += len(p.Data)
		}
	}
}

func (f *filed) PagesStored(shard.ID) uint64 { return uint64(len(f.pages)) }

func (f *filed) ReadPage(_ context.Context, _ shard.ID, number uint64) ([]byte, error) {
	return f.pages[number], nil
}

// BenchmarkKeys applies writes that record a key each. It reports the time a key, what a key takes in memory and in
// pages, and how large a state is that a cut encodes while the shard waits.
func BenchmarkKeys(b *testing.B) {
	f := &filed{pages: map[uint64][]byte{}}
	m := apply.New(optionsOver(f))
	if err := m.Restore(b.Context(), 0, outbound.AppliedState{}); err != nil {
		b.Fatal(err)
	}
	entry := inbound.Entry{Index: 1, Commands: [][]byte{command.EncodeRegister(0)}}
	before := heapBytes()
	sequence, keys := uint64(0), 0
	next := func() command.Header { sequence++; return at(1, sequence, sequence) }
	apply := func() {
		if _, err := m.Apply(b.Context(), 0, []inbound.Entry{entry}); err != nil {
			b.Fatal(err)
		}
		entry.Index, entry.LogTime, entry.Commands = entry.Index+1, entry.LogTime+400*time.Microsecond*500,
			entry.Commands[:0]
	}
	for b.Loop() {
		keys++
		entry.Commands = append(entry.Commands, keyed(next(), opening(strconv.Itoa(keys), 1), 1, "m"))
		if len(entry.Commands) >= 1000 {
			apply()
		}
		if keys%500_000 == 0 {
			m.Cut(0)
		}
	}
	apply()
	m.Cut(0)
	state, err := m.State(0) // Releases what the cut stored.
	if err != nil {
		b.Fatal(err)
	}
	b.ReportMetric(float64(heapBytes()-before-f.bytes)/float64(keys), "B/key")
	runtime.KeepAlive(m)
	b.ReportMetric(float64(f.bytes)/float64(keys), "stored-B/key")
	b.ReportMetric(float64(len(state.Machine))/(1<<20), "MiB-state")
}

func heapBytes() int {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}
