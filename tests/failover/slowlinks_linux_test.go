package failover

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const logBytes = "raftmetrics_replication_log_bytes_written_total"

// newDistantSite returns a site whose links are fast until its WAN is changed. Nothing runs yet.
func newDistantSite(t *testing.T) (*site, *wan) {
	t.Helper()
	needBinary(t)
	s := newSite(t, ethernetMTU, "SHARDS=8")
	return s, newWAN(s)
}

// startInUse starts the cluster, and writes through each node.
func (s *site) startInUse() {
	s.start()
	for _, m := range s.machines {
		m.fill(bulkSamples)
	}
}

// withoutElections runs work, during which no shard may get a new term.
func (s *site) withoutElections(work func()) {
	before := s.machines[0].total(terms)
	work()
	if elections := s.machines[0].total(terms) - before; elections > 0 {
		s.t.Errorf("%d elections", elections)
	}
}

// TestSlowLinksFarNodes has the delay from the start, so that the cluster is also founded over it.
func TestSlowLinksFarNodes(t *testing.T) {
	f := func(name string, roundTrip time.Duration, far ...int) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, w := newDistantSite(t)
			a := s.newAlarm()
			w.setRoundTrip(roundTrip, far...)
			s.startInUse()
			s.underLoad(s.machines, 0, func() {
				began := time.Now()
				a.value.Store(1)
				s.await(func(context.Context) error {
					if !a.paged.Load() {
						return errors.New("the alert has not paged")
					}
					return nil
				})
				t.Log("paged after", time.Since(began))
				s.pause(faultDuration)
			})
			for _, m := range s.machines {
				if health := m.get("/health"); !strings.Contains(health, `"healthy"`) {
					t.Errorf("%s: %s", m.name, health)
				}
			}
		})
	}
	f("one node at 600 ms", 600*time.Millisecond, 2)
	f("all at 300 ms", 300*time.Millisecond, 0, 1, 2)
}

func TestSlowLinksBulkClients(t *testing.T) {
	s, w := newDistantSite(t)
	s.startInUse()
	w.limitSenders(10)
	var four, sixteen float64
	s.underLoad(s.machines, 0.05, func() {
		s.withoutElections(func() { four = s.machines[0].loadHistory(4, 40*time.Second) })
		sixteen = s.machines[0].loadHistory(16, 30*time.Second)
	})
	if sixteen < 0.7*four {
		t.Errorf("sixteen clients have %.2f of the throughput of four", sixteen/four)
	}
	s.checkBulkCount()
}

func TestSlowLinksImport(t *testing.T) {
	const rows = 2_000_000
	s, w := newDistantSite(t)
	var table strings.Builder
	table.WriteString("time,sensor,value\n")
	for i := range rows {
		at := origin.Add(time.Duration(i/100) * time.Second).Format(time.RFC3339)
		fmt.Fprintf(&table, "%s,s%d,%v\n", at, i%100, math.Sin(float64(i)))
	}
	file := s.writeFile("history.csv", table.String())
	s.startInUse()
	w.limitSenders(10)
	s.underLoad(s.machines, 0.05, func() {
		s.withoutElections(func() {
			command := exec.CommandContext(t.Context(), *binaryFlag,
				"import", "--server", s.machines[1].client.URL(), "--metric", "imported", file)
			command.Env = []string{"AUTH_TOKEN=" + node.Token}
			out, err := command.CombinedOutput()
			t.Logf("%s", out)
			must(t, err)
		})
	})
	s.checkCount("imported", rows, rows)
}

func TestSlowLinksCatchUp(t *testing.T) {
	s, w := newDistantSite(t)
	s.startInUse()
	first, late := s.machines[0], s.machines[2]
	late.process.Kill()
	before := first.total(logBytes)
	first.fill(12_000_000)
	missed := first.total(logBytes) - before
	w.setRoundTrip(80*time.Millisecond, 2)
	w.limitReceiver(2, 100)
	w.received[2].Store(0)
	s.underLoad(late.peers(), 0, func() {
		began := time.Now()
		late.start()
		s.awaitReady()
		t.Log("ready after", time.Since(began))
	})
	s.checkBulkCount()
	ratio := float64(w.received[2].Load()) / float64(missed)
	t.Logf("it has missed %d MB, and received %.2f times that", missed/1e6, ratio)
	if ratio > 1.3 || late.total(snapshotBytes) > 0 {
		t.Error("want at most 1.3 times, and no snapshot")
	}
}

// TestWritesBesideRelease lets both versions take turns at single and large writes, and reports their ratios.
func TestWritesBesideRelease(t *testing.T) {
	const turns, turn = 4, 3 * time.Second
	for _, roundTrip := range []time.Duration{0, 80 * time.Millisecond} {
		t.Run(roundTrip.String(), func(t *testing.T) {
			current, released := newPair(t)
			sites := []*site{current, released}
			for _, s := range sites {
				if roundTrip > 0 {
					newWAN(s).setRoundTrip(roundTrip, 0, 1, 2)
				}
				s.startInUse()
			}
			var single, bulk [2]float64
			for range turns {
				for i, s := range sites {
					for began := time.Now(); time.Since(began) < turn; single[i]++ {
						_, err := s.machines[0].sendOrdinary(t.Context(), 1+5*int(single[i]))
						must(t, err)
					}
				}
			}
			for range turns {
				for i, s := range sites {
					bulk[i] += s.machines[0].loadHistory(8, turn)
				}
			}
			t.Logf(
				"throughput to the release's: single writes %.2f, large ones %.2f",
				single[0]/single[1],
				bulk[0]/bulk[1],
			)
		})
	}
}
