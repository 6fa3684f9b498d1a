package promql

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/tests/support/senders"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// order is a sample of a shop, which arrives with a batch.
type order struct {
	shop        string
	at, arrives time.Time
	cents       float64
}

// drawOrders returns the orders of five minutes as they arrive, up to 50 seconds late. Some shops sell rarely.
func drawOrders(r *rand.Rand, from time.Time) (orders []order) {
	for shop, gap := range []int{2, 20, 150} {
		batch := time.Duration(1+r.IntN(50)) * time.Second
		at := from
		for at = at.Add(time.Second); at.Sub(from) < 5*time.Minute; {
			orders = append(
				orders,
				order{strconv.Itoa(shop), at, at.Truncate(batch).Add(batch), float64(1 + r.IntN(99))},
			)
			at = at.Add(time.Duration(1+r.IntN(1000*gap)) * time.Millisecond)
		}
	}
	slices.SortStableFunc(orders, func(a, b order) int { return a.arrives.Compare(b.arrives) })
	return orders
}

func (s *site) deliver(o order) {
	time.Sleep(time.Until(o.arrives))
	synctest.Wait()
	app := s.AppenderV2(s.t.Context())
	series := labels.FromStrings("__name__", "orders", "shop", o.shop)
	if _, err := app.Append(0, series, 0, o.at.UnixMilli(), o.cents, nil, nil, storage.AppendV2Options{}); err != nil {
		s.t.Fatal(err)
	}
	if err := app.Commit(); err != nil {
		s.t.Fatal(err)
	}
}

// shopGroups record the orders of each interval, in their own group and in two that read it, and alert on them.
func shopGroups(interval time.Duration) []rule.Group {
	group := func(name string, rules ...rule.Rule) rule.Group {
		return rule.Group{File: "f", Name: name, Interval: interval, Rules: rules}
	}
	once := fmt.Sprintf("[%ds]", int(interval.Seconds()))
	return []rule.Group{
		group("shops",
			rule.Rule{Record: "shop:cents", Expression: "sum_over_time(orders" + once + ")"},
			rule.Rule{Record: "all:cents", Expression: "sum(shop:cents)"},
			rule.Rule{Alert: "Selling", Expression: "sum_over_time(all:cents[1h]) > 0"}),
		group("summed", rule.Rule{Record: "summed:cents", Expression: "sum(sum_over_time(shop:cents" + once + "))"}),
		group("copied", rule.Rule{Record: "copied:cents", Expression: "summed:cents"}),
	}
}

// TestRecordedTotalsEqualTheLedger sends late batches, in half of the cases across a failover.
func TestRecordedTotalsEqualTheLedger(t *testing.T) {
	t.Parallel()
	seed := testseed.Get(t)
	for i := range testseed.Cases(t, 8) {
		synctest.Test(t, func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, uint64(i)))
			interval := []time.Duration{5 * time.Second, 15 * time.Second, time.Minute, 2 * time.Minute}[i%4]
			s := newSite(t, shopGroups(interval)...)
			s.elect("a")
			stop := s.start("a")
			s.start("b")
			orders := drawOrders(r, time.Now().Add(2*interval))
			failover, ledger := r.IntN(len(orders)), 0.0
			for k, o := range orders {
				if k == failover && i/4%2 == 1 {
					stop()
					s.elect("b")
				}
				s.deliver(o)
				ledger += o.cents
			}
			s.runUntil(time.Now().Add(3*interval + 2*time.Minute))
			for _, name := range []string{"shop:cents", "all:cents", "summed:cents", "copied:cents"} {
				if got := s.valueAt("sum(sum_over_time("+name+"[1d]))", time.Now()); got != ledger {
					t.Errorf("case %d, every %v: %s adds up to %v, want %v", i, interval, name, got, ledger)
				}
			}
			if pages := s.mu.pages["Selling"]; len(pages) != 1 {
				t.Errorf("case %d: pages at %v, want one", i, pages)
			}
		})
	}
}

// TestRevisionsDelayNoPage has an order that is on time, and revisions that take longer than the interval.
func TestRevisionsDelayNoPage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const interval = 15 * time.Second
		groups := shopGroups(interval)[:1]
		s := newSite(t, groups...)
		s.catchUpTime = map[string]time.Duration{groups[0].Rules[0].Expression: time.Hour}
		time.Sleep(time.Until(groups[0].Next(time.Now())))
		s.elect("a")
		s.start("a")
		at := time.Now().Add(3*time.Minute + time.Second)
		s.deliver(order{"a", at, at, 1})
		s.runUntil(at.Add(time.Minute))
		if pages := s.mu.pages["Selling"]; len(pages) != 1 || !pages[0].Equal(groups[0].Next(at)) {
			t.Errorf("pages at %v, want one at %v", pages, groups[0].Next(at))
		}
	})
}

// TestRevisionWithdrawsAResult has a shop that seems to have sold little, until its batch arrives.
func TestRevisionWithdrawsAResult(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := rule.Group{File: "f", Name: "g", Interval: time.Minute, Rules: []rule.Rule{
			{Record: "shop:idle", Expression: "sum_over_time(orders[1m]) < 5"},
		}}
		s := newSite(t, g)
		s.elect("a")
		s.start("a")
		at := g.Next(time.Now()).Add(time.Minute)
		s.deliver(order{"a", at.Add(-20 * time.Second), at.Add(-20 * time.Second), 1})
		s.deliver(order{"a", at.Add(-time.Second), at.Add(30 * time.Second), 9})
		first := s.valueAt("sum(shop:idle)", at)
		s.runUntil(at.Add(2 * time.Minute))
		if revised := s.valueAt("sum(shop:idle)", at); first != 1 || revised != -1 {
			t.Errorf("%v and then %v, want 1 and then none", first, revised)
		}
	})
}

// steadyOrders returns an order of one cent for each second of a period, in batches. A batch that falls into the outage
// arrives with the first one that is at least a backoff after it.
func steadyOrders(
	from, until time.Time,
	batch time.Duration,
	o senders.Outage,
	backoff time.Duration,
) (orders []order) {
	for at := from; at.Before(until); at = at.Add(time.Second) {
		arrives := at.Truncate(batch).Add(batch)
		for !arrives.Before(o.From) && arrives.Before(o.Until.Add(backoff)) {
			arrives = arrives.Add(batch)
		}
		orders = append(orders, order{"a", at, arrives, 1})
	}
	return orders
}

// wantTotals expects that each result of a group's first rule in a period counts one order for each second of a range.
func (s *site) wantTotals(g rule.Group, length time.Duration, from, until time.Time) {
	s.t.Helper()
	for at := g.Next(from); at.Before(until); at = at.Add(g.Interval) {
		if got := s.valueAt(g.Rules[0].Record, at); got != length.Seconds() {
			s.t.Fatalf("%s, every %v: %v after %v, want %v",
				g.Rules[0].Expression, g.Interval, got, at.Sub(from), length.Seconds())
		}
	}
}

func totalGroup(interval time.Duration, function string, length time.Duration) rule.Group {
	return rule.Group{File: "f", Name: "g", Interval: interval, Rules: []rule.Rule{
		{Record: "total", Expression: fmt.Sprintf("sum(%s(orders[%ds]))", function, int(length.Seconds()))},
	}}
}

func TestOverlappingRangesCountLateBatches(t *testing.T) {
	t.Parallel()
	f := func(interval time.Duration, function string, length time.Duration) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			g, from := totalGroup(interval, function, length), time.Now()
			until := from.Add(3 * time.Minute)
			s := newSite(t, g)
			s.elect("a")
			s.start("a")
			for _, o := range steadyOrders(from.Add(-length), until, 55*time.Second, senders.Outage{}, 0) {
				s.deliver(o)
			}
			s.runUntil(until.Add(70 * time.Second))
			s.wantTotals(g, length, from, until)
		})
	}
	f(5*time.Second, "sum_over_time", 20*time.Second)
	f(15*time.Second, "count_over_time", 2*time.Minute)
	f(time.Minute, "sum_over_time", time.Hour)
}

// TestRevisionsCountTheBacklogOfAnOutage has an outage between an evaluation and the next batch. The shop returns
// within two minutes. The group has a new owner after the outage, and another one just before the deadline.
func TestRevisionsCountTheBacklogOfAnOutage(t *testing.T) {
	t.Parallel()
	for _, interval := range []time.Duration{15 * time.Second, 5 * time.Minute} {
		for _, length := range []time.Duration{8 * time.Second, 20 * time.Minute} {
			synctest.Test(t, func(t *testing.T) {
				g := totalGroup(interval, "sum_over_time", interval)
				last := g.Next(time.Now().Add(2 * interval))
				outage := senders.Outage{From: last.Add(time.Second), Until: last.Add(time.Second + length)}
				from, until := time.Now(), outage.Until.Add(3*time.Minute)
				s := newSite(t, g)
				s.elect("a")
				s.start("a")
				s.start("b")
				time.AfterFunc(time.Until(outage.From), func() { s.elect("") })
				time.AfterFunc(time.Until(outage.Until), func() { s.elect("b") })
				time.AfterFunc(time.Until(outage.Until.Add(115*time.Second)), func() { s.elect("a") })
				for _, o := range steadyOrders(from, until, 50*time.Second, outage, 65*time.Second) {
					s.deliver(o)
				}
				s.runUntil(until.Add(70 * time.Second))
				s.wantTotals(g, interval, from.Add(interval), until)
			})
		}
	}
}

// TestNewOwnerInheritsRevisions has an owner that finds no time for revisions for five minutes.
func TestNewOwnerInheritsRevisions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const interval = 15 * time.Second
		g := totalGroup(interval, "sum_over_time", interval)
		g.Rules = append(g.Rules, rule.Rule{Record: "idle", Expression: "absent_over_time(orders[15s])"})
		s := newSite(t, g)
		s.catchUpTime = map[string]time.Duration{g.Rules[0].Expression: time.Hour}
		time.Sleep(time.Until(g.Next(time.Now())))
		from := time.Now()
		until := from.Add(5 * time.Minute)
		s.elect("a")
		stop := s.start("a")
		for _, o := range steadyOrders(from, until, 50*time.Second, senders.Outage{}, 0) {
			s.deliver(o)
		}
		stop()
		s.catchUpTime = nil
		s.start("b")
		s.runUntil(time.Now().Add(2 * time.Second))
		s.elect("b")
		s.runUntil(until.Add(2 * time.Minute))
		s.wantTotals(g, interval, from.Add(interval), until)
		for at := from.Add(interval); at.Before(until); at = at.Add(interval) {
			if s.valueAt("idle", at) == 1 {
				t.Errorf("no orders are recorded for the evaluation after %v", at.Sub(from))
			}
		}
	})
}
