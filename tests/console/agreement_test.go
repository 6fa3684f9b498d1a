package console

import (
	"errors"
	"math/rand/v2"
	"net/http"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// TestInterfacesAgree runs random queries of each kind of data through every read interface, and compares the results
// with exact arithmetic. The data spans the end of a month and of daylight saving time in Europe and America. Along the
// way events are corrected, and samples move from memory to files.
func TestInterfacesAgree(t *testing.T) {
	tier.Long(t)
	server := serve(t)
	c := server.NewClient(1)
	defer c.Close()
	u := open(t, server.URL)
	g := oracle.Generator{
		Rand: rand.New(rand.NewPCG(testseed.Get(t), 0)),
		From: time.Date(2025, 10, 18, 0, 0, 0, 0, time.UTC), Until: time.Date(2025, 11, 10, 0, 0, 0, 0, time.UTC),
	}
	for _, name := range []string{"UTC", "Europe/Berlin", "America/New_York", "Asia/Kolkata"} {
		zone, err := time.LoadLocation(name)
		u.must(err)
		g.Zones = append(g.Zones, zone)
	}
	model := oracle.Model{}
	for _, kind := range oracle.Kinds {
		model.Add(kind, g.Samples(kind))
		u.must(oracle.Write(t.Context(), c, kind, model[kind]))
	}
	readers := map[string]oracle.Reader{
		"/aggregate": oracle.Aggregate, "SQL": oracle.SQL, "SQL scan": oracle.SQLScan, "PromQL": oracle.PromQL,
		"CLI": oracle.CLI(nodetest.Binary()), "console": oracle.Console(u.page),
	}
	answered := map[string]int{}
	queries, numbers, wrong := testseed.Cases(t, 32), 0, 0
	for i := range queries {
		if i%8 == 4 {
			corrections := g.Corrections(model[oracle.Events])
			model.Replace(oracle.Events, corrections)
			u.must(oracle.Replace(t.Context(), c, oracle.Events, corrections))
		}
		if i%8 == 0 && i > queries/3 {
			if r, err := c.Do(t.Context(), http.MethodPost, "/cluster/flush", ""); err != nil || r.Status >= 300 {
				t.Fatalf("flush: %+v, %v", r, err)
			}
		}
		q := g.Query(oracle.Kinds[i%len(oracle.Kinds)])
		for name, read := range readers {
			got, err := read(t.Context(), c, q)
			if errors.Is(err, errors.ErrUnsupported) {
				continue
			}
			if err != nil {
				t.Fatalf("%s: %+v: %v", name, q, err)
			}
			answered[name]++
			numbers += len(got)
			if differences := model.Differences(q, got); len(differences) > 0 {
				wrong += len(differences)
				t.Errorf("%s: %+v: %d differences, such as: %s", name, q, len(differences), differences[0])
			}
		}
	}
	t.Logf("%d queries, answered by %v: %d numbers, %d differences", queries, answered, numbers, wrong)
}
