package promconfig

import (
	"testing"

	"github.com/prometheus/prometheus/discovery"
)

// TestOwnNodes checks that the self-scrape job survives changes of the file, unless the file defines such a job.
func TestOwnNodes(t *testing.T) {
	t.Parallel()
	s, dir := open(t)
	check := func(jobs, targets int) {
		t.Helper()
		got, found := s.Current(), 0
		if got.Own != nil {
			list, ok := got.Own.ServiceDiscoveryConfigs[0].(discovery.StaticConfig)
			if !ok {
				t.Fatalf("own job %+v", got.Own)
			}
			found = len(list[0].Targets)
		}
		if len(got.Config.ScrapeConfigs) != jobs || found != targets {
			t.Errorf("%d jobs, %d own targets, want %d and %d", len(got.Config.ScrapeConfigs), found, jobs, targets)
		}
	}
	check(0, 0)
	changed := s.Changed()
	s.ScrapeNodes([]string{"a"})
	<-changed
	check(1, 1)
	if err := use(t, s, dir, "scrape_configs: [{job_name: app}]"); err != nil {
		t.Fatal(err)
	}
	check(2, 1)
	changed = s.Changed()
	s.ScrapeNodes([]string{"a"})
	select {
	case <-changed:
		t.Error("the same nodes are a change")
	default:
	}
	s.ScrapeNodes([]string{"a", "b"})
	check(2, 2)
	if err := use(t, s, dir, "scrape_configs: [{job_name: raftmetrics}, {job_name: app}]"); err != nil {
		t.Fatal(err)
	}
	check(2, 0)
	s.ScrapeNodes(nil)
	check(2, 0)
}
