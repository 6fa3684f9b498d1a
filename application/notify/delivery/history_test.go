package delivery_test

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/application/notify/delivery"
	"github.com/raftmetrics/raftmetrics/application/notify/ledger"
	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/samplestore"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// world is the clock, the timer and the observer of histories in one store. It needs a synctest bubble.
type world struct {
	outbound.TaskObserver
	t       *testing.T
	samples samplestore.Store
	lost    atomic.Bool
}

func (*world) Now() time.Time                         { return time.Now() }
func (*world) Monotonic() time.Duration               { return 0 }
func (*world) After(d time.Duration) <-chan time.Time { return time.After(d) }

func (w *world) TaskFailed(_ string, err error) {
	if strings.Contains(err.Error(), "are lost") {
		w.lost.Store(true)
	}
}

func (w *world) ledger() *ledger.Ledger { return ledger.New(&w.samples, &w.samples, &w.samples, w) }

func (w *world) start(node string) *delivery.History {
	h := delivery.NewHistory(delivery.HistoryConfig{Node: node, Store: w.ledger(), Clock: w, Timer: w, Observer: w})
	go func() { _ = h.Run(w.t.Context()) }()
	return h
}

func (w *world) read(from, to time.Time, alert string, limit int) inbound.HistoryReply {
	w.t.Helper()
	times := calendar.Between(metric.Timestamp(from.UnixMicro()), metric.Timestamp(to.UnixMicro()))
	reply, err := delivery.HistoryReader{Store: w.ledger()}.
		History(context.Background(), inbound.HistoryRequest{Range: times, Alert: alert, Limit: limit})
	if err != nil {
		w.t.Fatal(err)
	}
	return reply
}

func outcome(result notification.Result, cause string, names ...string) notification.Attempt {
	o := notification.Attempt{Receiver: "pager", Integration: "email[0]", Result: result, Cause: cause}
	for _, name := range names {
		o.Alerts = append(o.Alerts, notification.SentAlert{Labels: map[string]string{"alertname": name}})
	}
	return o
}

// TestHistoryHasEachOutcomeOnce records in bursts and pauses on two nodes, through outages of the store.
func TestHistoryHasEachOutcomeOnce(t *testing.T) {
	random := rand.New(rand.NewPCG(testseed.Get(t), 0))
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t}
		nodes := []*delivery.History{w.start("0"), w.start("1")}
		var all []notification.Attempt
		for i := range 100 {
			pause := []time.Duration{time.Microsecond, time.Second, 20 * time.Second, time.Hour}[random.IntN(4)]
			w.samples.Down.Store(pause < time.Hour && random.IntN(3) == 0)
			time.Sleep(pause)
			node, o := random.IntN(2), outcome(notification.ResultDelivered, "", strconv.Itoa(i))
			nodes[node].Record(o)
			o.Time, o.Node = time.Now().UTC(), strconv.Itoa(node)
			all = append(all, o)
		}
		w.samples.Down.Store(false)
		time.Sleep(time.Minute)
		for range 10 {
			first := random.IntN(len(all))
			want := all[first : first+1+random.IntN(len(all)-first)]
			var got []notification.Attempt
			for _, e := range slices.Backward(w.read(want[0].Time, want[len(want)-1].Time, "", 1000).Entries) {
				got = append(got, e.Attempt)
			}
			if !reflect.DeepEqual(got, want) {
				t.Fatalf("%d outcomes from %d on, want %d:\n%v\n%v", len(got), first, len(want), got, want)
			}
		}
		if series := w.samples.Count(metric.NotificationStoreName); series != len(nodes) {
			t.Errorf("%d series, want one for each node", series)
		}
	})
}

func TestRepeatedFailuresAreOneEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, began := &world{t: t}, time.Now()
		h := w.start("a")
		for step := range strings.FieldsSeq("A:500 B:500 A:500 A:500 A:timeout A: A: A:500") {
			name, cause, _ := strings.Cut(step, ":")
			result := notification.ResultFailed
			if cause == "" {
				result = notification.ResultDelivered
			}
			h.Record(outcome(result, cause, name))
			time.Sleep(time.Hour)
		}
		f := func(alert string, limit int, want string) {
			t.Helper()
			reply := w.read(began, time.Now(), alert, limit)
			var entries strings.Builder
			for _, e := range reply.Entries {
				fmt.Fprintf(&entries, "%s:%s×%d ", e.Alerts[0].Labels["alertname"], e.Cause, e.Attempts)
			}
			if got := entries.String() + strconv.FormatBool(reply.Truncated); got != want {
				t.Errorf("history of %q, at most %d: %s, want %s", alert, limit, got, want)
			}
		}
		f("", 6, "A:500×1 A:×1 A:×1 A:timeout×1 A:500×3 B:500×1 false")
		f("", 2, "A:500×1 A:×1 true")
		f("B", 6, "B:500×1 false")
	})
}

func TestFailuresFromOtherPortsAreOneEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, began := &world{t: t}, time.Now()
		h := w.start("a")
		for i, cause := range []error{io.ErrUnexpectedEOF, syscall.ECONNRESET, syscall.ECONNRESET, syscall.ECONNRESET} {
			err := &net.OpError{
				Op: "read", Net: "tcp", Err: cause,
				Source: &net.TCPAddr{IP: net.IPv6loopback, Port: 50000 + i},
				Addr:   &net.TCPAddr{IP: net.IPv6loopback, Port: 443},
			}
			h.Record(outcome(notification.ResultFailed, err.Error(), "A"))
			time.Sleep(time.Second)
		}
		var got []int
		for _, e := range w.read(began, time.Now(), "", 10).Entries {
			got = append(got, e.Attempts)
		}
		if want := []int{3, 1}; !slices.Equal(got, want) {
			t.Errorf("the entries have %v attempts, want %v", got, want)
		}
	})
}

func TestHistoryIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, began := &world{t: t}, time.Now()
		h := w.start("a")
		large := outcome(notification.ResultDelivered, "", append(slices.Repeat([]string{"Many"}, 999), "Last")...)
		h.Record(large)
		synctest.Wait()
		entries := w.read(began, time.Now(), "Last", 1).Entries
		if len(entries) != 1 || entries[0].Unlisted == 0 || len(entries[0].Alerts)+entries[0].Unlisted != 1000 {
			t.Fatalf("the history of the last of 1,000 alerts is %.200v", entries)
		}
		w.samples.Down.Store(true)
		for range 1000 {
			h.Record(large)
		}
		w.samples.Down.Store(false)
		time.Sleep(time.Minute)
		if !w.lost.Load() {
			t.Error("the overflow of the queue is not reported")
		}
	})
}
