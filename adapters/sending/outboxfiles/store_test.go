package outboxfiles

import (
	"context"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/rs/zerolog"
	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/outbox"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

const recordCount = 10

// recordAt returns a record of which three fill a segment.
func recordAt(position uint64) outbox.Record {
	data := make([]byte, segmentBytes/3)
	_, _ = rand.NewChaCha8([32]byte{byte(position)}).Read(data)
	return outbox.Record{Range: outbox.Range{From: position, Until: position + 1}, LogTime: 7, Data: data}
}

// present returns which records a store has, and checks their content and its gaps.
func present(t rapid.TB, s *Store) (found [recordCount]bool) {
	for from := uint64(0); ; {
		records, err := s.Read(0, outbox.Range{From: from, Until: recordCount})
		if err != nil {
			t.Fatal(err)
		}
		if len(records) == 0 {
			break
		}
		for _, r := range records {
			if !reflect.DeepEqual(r, recordAt(r.From)) {
				t.Fatalf("record %d has changed", r.From)
			}
			found[r.From] = true
			from = r.Until
		}
	}
	gaps := s.Gaps(0, outbox.Range{Until: recordCount})
	for i := range uint64(recordCount) {
		if found[i] == slices.ContainsFunc(gaps, func(r outbox.Range) bool { return r.From <= i && i < r.Until }) {
			t.Fatalf("Gaps=%v, but the records are %v", gaps, found)
		}
	}
	return found
}

type flushing struct{ outbound.Storage }

func (flushing) Flush(context.Context, shard.ID) (uint64, error) { return 0, nil }

func TestStoreKeepsWhatIsNeeded(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		files := vfs.NewCrashableMem()
		s := Open(files, "/outbox", 1, zerolog.Nop())
		var want [recordCount]bool
		for range 20 {
			position := rapid.Uint64Range(0, recordCount-1).Draw(t, "position")
			switch rapid.SampledFrom([]string{"add", "add", "add", "rewind", "trim", "crash"}).Draw(t, "step") {
			case "add":
				s.Append(0, recordAt(position))
				want[position] = true
			case "rewind":
				s.Rewind(0, position)
				clear(want[position:])
			case "trim":
				s.Trim(0, position)
				kept := present(t, s)
				copy(want[:position], kept[:])
			case "crash":
				_, _ = s.SyncedWith(flushing{}).Flush(t.Context(), 0)
				files = files.CrashClone(vfs.CrashCloneCfg{})
				s = Open(files, "/outbox", 1, zerolog.Nop())
				for i, isKept := range present(t, s) { // Removals need not be durable.
					want[i] = want[i] || isKept
				}
			}
		}
		if got := present(t, s); got != want {
			t.Fatalf("records %v, want %v", got, want)
		}
	})
}

func TestDamageBecomesAGap(t *testing.T) {
	directory := t.TempDir()
	s := Open(vfs.Default, directory, 1, zerolog.Nop())
	for i := range uint64(recordCount) {
		s.Append(0, recordAt(i))
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	first := filepath.Join(directory, "0", "0-3")
	content, err := os.ReadFile(first)
	must(err)
	content[len(content)/2] ^= 1
	must(os.WriteFile(first, content, 0o600))
	must(os.Remove(filepath.Join(directory, "0", "3-6")))
	must(os.Truncate(filepath.Join(directory, "0", "6-9"), segmentBytes-1))
	if got, want := present(t, s), [recordCount]bool{0: true, 6: true, 7: true, 9: true}; got != want {
		t.Errorf("records %v, want %v", got, want)
	}
	must(s.Close())
}
