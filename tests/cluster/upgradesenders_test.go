package cluster

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// separatedJobs are jobs of two old replicas without an ID. TestUpgrade adds one with each mix of versions, and has all
// of them export through every node.
type separatedJobs struct {
	begin   time.Time
	exports []int // of each job, a second apart
}

// goOn adds a job, and checks that each has one entry.
func (s *separatedJobs) goOn(t *testing.T, f *fleet.Fleet) {
	t.Helper()
	s.exports = append(s.exports, 0)
	s.export(t, f)
	for _, n := range f.Nodes {
		for job := range s.exports {
			if ids := separationsOf(t, n.Client, jobName(job)); len(ids) != 1 {
				t.Errorf("%s lists %v for %s, want one entry", n.Name, ids, jobName(job))
			}
		}
	}
}

func jobName(job int) string { return fmt.Sprint("replicas-", job) }

// export has each replica export through each node, and checks the growth of its job.
func (s *separatedJobs) export(t *testing.T, f *fleet.Fleet) {
	t.Helper()
	for job := range s.exports {
		for turn := range 2 * len(f.Nodes) {
			c := f.Nodes[(job+turn)%len(f.Nodes)].Client
			separationsOf(t, c, "") // The node then knows the list.
			s.exports[job]++
			e := steadyExport{steadyProcess: steadyProcess{start: -9000 - 1000*(turn%2)}, at: s.exports[job]}
			e.send(t, c, jobName(job), s.begin, node.Token)
		}
		var got node.Aggregate
		must(t, f.Nodes[0].Client.Get(t.Context(), "/aggregate", &got,
			"metric", "requests_total", "tag.job", jobName(job), "agg", "increase"))
		// The replicas have their own series from the second and the third export on.
		last := s.exports[job]
		want := float64(servedPerSecond * ((last - 2) + (last - 1 - 3)))
		if increase := *got.Aggregations["increase"]; increase != want {
			t.Errorf("%s grew by %v in %d exports, want %v", jobName(job), increase, last, want)
		}
	}
}

// remove removes the entry of the first job through a node, and checks that no total changes.
func (s *separatedJobs) remove(t *testing.T, f *fleet.Fleet, n *fleet.Node, status int) {
	t.Helper()
	expectStatus(t, n.Client, status, http.MethodDelete, "/senders/"+separationsOf(t, n.Client, jobName(0))[0], "")
	s.export(t, f)
}
