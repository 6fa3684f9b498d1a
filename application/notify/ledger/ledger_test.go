package ledger_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/notify/ledger"
	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/samplestore"
)

// newLedger returns a ledger whose clock runs backwards, so that only versions order the writes.
func newLedger(t *testing.T) *ledger.Ledger {
	t.Helper()
	store, now := &samplestore.Store{}, time.Unix(1_700_000_000, 0)
	clock := outboundmock.NewMockClock(gomock.NewController(t))
	clock.EXPECT().Now().DoAndReturn(func() time.Time { now = now.Add(-time.Second); return now }).AnyTimes()
	began := time.Now()
	clock.EXPECT().Monotonic().DoAndReturn(func() time.Duration { return time.Since(began) }).AnyTimes()
	return ledger.New(store, store, store, clock)
}

func randomBytes(n int) []byte {
	data := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	return data
}

func TestNewestEntryIsRead(t *testing.T) {
	l, fired := newLedger(t), time.UnixMilli(1_700_000_000_123).UTC()
	entries := []outbound.LedgerEntry{
		{LedgerKey: outbound.LedgerKey{Group: rule.Key{File: "f", Name: "g"}, Alert: "a"}},
		{LedgerKey: outbound.LedgerKey{Group: rule.Key{File: "f", Name: "h"}, Alert: "a"}},
	}
	for _, phase := range []notification.Phase{notification.Pending, notification.Delivered} {
		entries[0].Progress = notification.Progress{Fired: fired, Phase: phase}
		if err := l.Write(t.Context(), entries); err != nil {
			t.Fatal(err)
		}
		got, err := l.Read(t.Context(), outbound.LedgerKey{Group: entries[0].Group})
		if err != nil || len(got) != 1 || got[0] != entries[0] {
			t.Fatalf("Read=%v, %v; want %v", got, err, entries[0])
		}
	}
}

func TestProbeReplacesNoNewerEntry(t *testing.T) {
	l := newLedger(t)
	entries := []outbound.LedgerEntry{{
		LedgerKey: outbound.LedgerKey{Group: rule.Key{File: "f", Name: "g"}, Alert: "a"},
		Progress:  notification.Progress{Fired: time.UnixMilli(1_700_000_000_123).UTC(), Phase: notification.Pending},
	}}
	errFirst := l.Write(t.Context(), entries)
	older := entries[0]
	entries[0].Phase = notification.Delivered
	if err := errors.Join(errFirst, l.Write(t.Context(), entries), l.Probe(t.Context(), older)); err != nil {
		t.Fatal(err)
	}
	if got, err := l.Read(t.Context(), older.LedgerKey); err != nil || len(got) != 1 || got[0] != entries[0] {
		t.Errorf("Read=%v, %v; want %v", got, err, entries[0])
	}
}

func TestRecordsRoundTrip(t *testing.T) {
	l, records := newLedger(t), []outbound.NotificationRecord{{Key: "k"}, {Key: "other", Value: []byte("x")}}
	for _, size := range []int{1, 2, 3, 4, 5, 6, 7, 200_000, 9, 0} {
		records[0].Value = randomBytes(size)
		if err := l.Save(t.Context(), "kind", records); err != nil {
			t.Fatal(err)
		}
		got, err := l.Load(t.Context(), "kind", "k")
		if err != nil || len(got) != min(size, 1) {
			t.Fatalf("%d bytes: Load returns %d records, %v", size, len(got), err)
		}
		if size > 0 && (!bytes.Equal(got[0].Value, records[0].Value) || got[0].Version != records[0].Version) {
			t.Errorf("%d bytes: loaded %d of version %d, want %d", size, len(got[0].Value), got[0].Version,
				records[0].Version)
		}
	}
	if got := l.DamagedKinds(); len(got) != 0 {
		t.Errorf("DamagedKinds=%v, want none", got)
	}
}

func TestOversizedRecordCostsNoOther(t *testing.T) {
	l, records := newLedger(t), []outbound.NotificationRecord{{Key: "large", Value: randomBytes(300_000)}}
	for i := range 300 { // more than one write, and more than one query
		records = append(records, outbound.NotificationRecord{Key: strconv.Itoa(i), Value: randomBytes(2100)})
	}
	if err := l.Save(t.Context(), "kind", records); fault.KindOf(err) != fault.TooLarge {
		t.Errorf("Save=%v, want TooLarge", err)
	}
	if got, err := l.Load(t.Context(), "kind"); err != nil || len(got) != 300 {
		t.Errorf("Load returns %d records, %v; want 300", len(got), err)
	}
}

func TestDamagedRecordIsSkippedAndReportedForAnHour(t *testing.T) {
	for _, wordsLeft := range []metric.Timestamp{5, 0} {
		synctest.Test(t, func(t *testing.T) {
			l, records := newLedger(t), []outbound.NotificationRecord{{Key: "k", Value: randomBytes(100)}}
			if err := l.Save(t.Context(), "kind", records); err != nil {
				t.Fatal(err)
			}
			err := l.DeleteBefore(t.Context(), metric.NotificationStoreName, records[0].Version-wordsLeft)
			if err != nil {
				t.Fatal(err)
			}
			for _, want := range [][]string{{"kind"}, {"kind"}, nil} {
				got, err := l.Load(t.Context(), "kind")
				if damaged := l.DamagedKinds(); err != nil || len(got) != 0 || !slices.Equal(damaged, want) {
					t.Errorf("Load=%v, %v, with damage in %v; want nothing, and %v", got, err, damaged, want)
				}
				time.Sleep(30 * time.Minute)
			}
		})
	}
}
