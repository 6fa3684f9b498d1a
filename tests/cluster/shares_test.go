package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/s3test"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// TestSharesAgreeWithEvents compares shares and distinct counts with a naive computation, through each interface of
// three nodes, while other events are written.
func TestSharesAgreeWithEvents(t *testing.T) {
	t.Parallel()
	store := s3test.Start(t)
	s := writeCalls(startTruth(t, 2, store))
	s.gateways = s.fleet.Nodes
	s.compareWhileWriting("memory")
	s.archive(store.URL("shares"), signalsBegin.AddDate(0, 0, signalDays/2))
	s.compareWhileWriting("archive and shards")
	s.checkUnknownTags()
}

// TestUpgradeShares has the last release hold two of three replicas. Each node serves requests.
func TestUpgradeShares(t *testing.T) {
	if *releaseFlag == "" {
		t.Skip("needs two versions of the server: run make test-upgrade")
	}
	t.Parallel()
	f := prepare(t, 2)
	for _, n := range f.Nodes[1:] {
		n.Binary = *releaseFlag
	}
	must(t, f.Start(t.Context()))
	awaitWhole(t, f)
	s := writeCalls(&truth{Rand: rand.New(rand.NewPCG(testseed.Get(t), 0)), t: t, fleet: f})
	s.gateways, s.hasOneToken = f.Nodes, true
	s.compareWhileWriting("mixed versions")
}

// shares is a cluster with the metric calls, and its events.
type shares struct {
	*truth
	calls       []call
	gateways    []*fleet.Node
	hasOneToken bool
}

func writeCalls(w *truth) *shares {
	s := &shares{truth: w}
	var records []map[string]any
	for range 1500 {
		c := newCall(w.Rand)
		s.calls, records = append(s.calls, c), append(records, c.record())
	}
	body, err := json.Marshal(records)
	must(w.t, err)
	must(w.t, fleet.Await(w.t.Context(), healMax, func(ctx context.Context) error {
		r, err := w.fleet.Nodes[0].Client.Do(ctx, http.MethodPost, "/metrics", string(body), "Idempotency-Key", "calls")
		if err == nil && r.Status != http.StatusCreated {
			return fmt.Errorf("write the calls: %d %s", r.Status, r.Body)
		}
		return err
	}))
	return s
}

func (s *shares) compareWhileWriting(stage string) {
	s.t.Helper()
	ctx, stop := context.WithCancel(s.t.Context())
	var writer sync.WaitGroup
	defer writer.Wait()
	defer stop()
	var acknowledged atomic.Int64
	write := func(ctx context.Context) error {
		line := fmt.Sprintf("calls,app=web,status=200,run=%x,customer=new%d value=1", stage, acknowledged.Load())
		return fleet.Await(ctx, healMax, func(ctx context.Context) error {
			r, err := s.fleet.Nodes[1].Client.Do(ctx, http.MethodPost, "/write", line)
			if err == nil && r.Status != http.StatusNoContent {
				return fmt.Errorf("write: %d %s", r.Status, r.Body)
			}
			if err == nil {
				acknowledged.Add(1)
			}
			return err
		})
	}
	must(s.t, write(ctx))
	writer.Go(func() {
		for write(ctx) == nil && fleet.Pause(ctx, shortPace*pace) == nil {
		}
	})
	values := map[string]int{}
	for range testseed.Cases(s.t, 25) {
		q := s.newQuery()
		for _, name := range []string{"/aggregate", "SQL", "PromQL", "command"} {
			got, asked := s.ask(name, q)
			if diff := cmp.Diff(asked.expected(s.calls), got); diff != "" {
				s.t.Fatalf("%s, %s, %v with %+v (-want +got):\n%s", stage, name, asked.parameters(), asked, diff)
			}
			values[name] += len(got)
		}
		s.checkLiveCalls(stage, &acknowledged)
	}
	s.t.Logf("%s: equal values: %v, beside %d writes", stage, values, acknowledged.Load())
}

// checkLiveCalls queries the events that are being written, which all pass, and each have a new customer.
func (s *shares) checkLiveCalls(stage string, acknowledged *atomic.Int64) {
	s.t.Helper()
	var got struct{ Aggregations map[string]float64 }
	least := float64(acknowledged.Load())
	must(s.t, s.gateways[0].Client.Get(s.t.Context(), "/aggregate", &got,
		"metric", "calls", "tag.run", fmt.Sprintf("%x", stage), "agg", "share,count_distinct", "of", "customer",
		"where", "value<5", "where", "status=200"))
	most := float64(acknowledged.Load() + 1)
	if n := got.Aggregations["count_distinct"]; got.Aggregations["share"] != 1 || n < least || n > most {
		s.t.Fatalf("%s: under writes %v, want the share 1, and %v to %v customers", stage, got, least, most)
	}
}

func (s *shares) checkUnknownTags() {
	s.t.Helper()
	s.send(http.MethodPost, "/write", "calls,app=db,secret=x value=1")
	f := func(token, path string, status int, want string) {
		s.t.Helper()
		r, err := s.gateways[0].Client.Do(s.t.Context(), http.MethodGet, path, "", "Authorization", "Bearer "+token)
		isQuiet := want == "" && !strings.Contains(r.Body, "warnings")
		if r.Status != status || !(isQuiet || (want != "" && strings.Contains(r.Body, want))) {
			s.t.Errorf("%s: %d %.300s %v, want %d and %q", path, r.Status, r.Body, err, status, want)
		}
	}
	const path, typo = "/aggregate?metric=calls&", "no series of calls has the tag stauts; the nearest is status"
	f(node.Token, path+"not.stauts=500", http.StatusOK, `"warnings":["`+typo)
	f(node.Token, path+"tag.stauts=500", http.StatusOK, `"warnings":["`+typo)
	f(node.Token, path+"agg=share&where=stauts=500", http.StatusBadRequest, "where: "+typo)
	f(node.Token, path+"where=valeu==5", http.StatusBadRequest, "valeu=5")
	f(node.Token, path+"where=valeu=5", http.StatusBadRequest, "the nearest is value")
	f(node.Token, path+"agg=count_distinct&of=stauts", http.StatusBadRequest, "of: "+typo)
	f(node.Token, "/api/v1/query"+parameters("query", `aggregate(calls[1h], "share", "where=stauts=500")`),
		http.StatusOK, typo)
	f(node.Token, path+"agg=share&where=status=999&not.plan=x&from=1990&to=1990", http.StatusOK, "")
	f(node.Token, path+"not.secret=y", http.StatusOK, "")
	f(partToken, path+"not.secret=y", http.StatusOK, "no series of calls has the tag secret")
	f(partToken, path+"agg=share&where=secret=x", http.StatusOK, `"share":0}`)
	f(partToken, path+"agg=share&where=secret=x", http.StatusOK, `"warnings":["no series of calls has the tag secret`)
	f(partToken, path+"agg=count_distinct&of=secret", http.StatusOK, `"count_distinct":0}`)
}
