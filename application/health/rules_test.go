package health

import (
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// TestRules gives each rule values on both sides of where a problem begins.
func TestRules(t *testing.T) {
	none := ""
	f := func(got, want string) {
		t.Helper()
		if (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
	const gib, least = 1 << 30, 512 << 20
	f(DiskFull(least, least), none)
	f(DiskFull(least-1, least), "has 511MiB free, less than the 512MiB")
	f(new(Forecast).DiskFilling(0, 2*gib, least), none)
	f(new(Forecast).DiskFilling(0, gib-1, least), "has 1023MiB free")

	w2 := states.ID(t, "w2")
	f(ShardsUnavailable(nil, nil), none)
	f(ShardsUnavailable([]shard.ID{1}, nil), "can't read or write shard 1: no leader")
	f(ShardsUnavailable([]shard.ID{1, 3}, map[shard.ID]cluster.NodeID{3: w2, 1: w2}),
		"can't write shards 1, 3: it gets no response from w2, which")
	groups := []cluster.RaftGroup{cluster.ShardGroup(2), cluster.ShardGroup(1)}
	f(ReplicaCorrupt(nil, nil), none)
	f(ReplicaCorrupt(groups, nil), "2 replicas on this node are corrupt")
	f(ReplicaCorrupt(groups, groups), "most replicas of shard 1, shard 2 have lost acknowledged writes")
	f(ReplicaCorrupt(nil, groups), "If several report this problem, empty none")
	f(LogShortened(nil), none)
	f(LogShortened(groups), "seen at 2 replicas")
	f(ReplicasAdded(nil, 8), none)
	f(ReplicasAdded([]shard.ID{4, 5}, 8), "6 of 8 shards")
	f(UnderReplicated(nil, Repair{}), none)
	f(UnderReplicated([]shard.ID{4}, Repair{}), "while the cluster has no leader")
	f(UnderReplicated([]shard.ID{4}, Repair{HasLeader: true, Possible: true, After: time.Minute}), "for 1m0s")
	f(UnderReplicated([]shard.ID{4}, Repair{HasLeader: true}), "cannot replace them")
	down := states.New(t, "w1").Nodes()
	f(NodesUnreachable(Outage{Nodes: down, HasLeader: true}), "w1 is down; reads, writes, scrapes and alerts continue")
	f(NodesUnreachable(Outage{Nodes: down, HasLeader: true, Unassigned: true}), "some scrapes or alerts do not")
	f(NodesUnreachable(Outage{Nodes: down, HasLeader: true, Impeded: []shard.ID{4}}), "down; shard 4 cannot be read")
	f(ClockOffset(-time.Second), none)
	f(ClockOffset(-2*time.Second), "differs from the cluster's by -2s")
	f(ClockJumped(0, 2*time.Hour), none)
	f(ClockJumped(0, 3*time.Hour), "as if it were 3h earlier")
	f(ClockJumped(0, -3*time.Hour), "were set back by 3h")
	f(MemtableFull(94, 100), none)
	f(MemtableFull(95, 100), "raise MEMTABLE_MEMORY_LIMIT")
	f(SeriesOfShard(3, 79, 100), none)
	f(SeriesOfShard(3, 80, 100), "will be rejected at 100: shard 3 has 80")
	f(SeriesOfShard(3, 100, 100), "are rejected: shard 3 has 100")
	f(KeysFull(3, 0.79), none)
	f(KeysFull(3, 0.85), "will soon get 429: shard 3 remembers 85 %")
	f(KeysFull(3, 1), "Idempotency-Key get 429")
	f(DuplicateNodes(nil), none)
	f(DuplicateNodes([]string{"a second b"}), "a second b; it was started on a copy")
	f(NotAMember(""), none)
	f(NotAMember("its name is in use"), "as a member: its name is in use")
	f(MixedVersions([]outbound.HeardReport{{Version: "v1"}, {Version: "v1"}, {}}), none)
	f(MixedVersions([]outbound.HeardReport{{Version: "v2"}, {Version: "v1"}}), "different versions: v1, v2")
	f(SeriesOfMetric(metric.Metric{}, 3, 79, 100), none)
	f(SeriesOfMetric(metric.Metric{}, 3, 80, 100), "shard 3 has 80 of them")
	f(NotificationsFail([]error{nil}), none)
	f(NotificationsFail([]error{nil, fault.New(fault.Unavailable, "away", "the webhook does not answer")}),
		"people may miss alerts: the webhook does not answer")

	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	f(CertificateExpires(now, now.Add(EndsSoon)), none)
	f(CertificateExpires(now, now.Add(EndsSoon-1)), "expires on 2026-03-15")
	f(CertificateExpires(now, now), "expired on 2026-03-01")
	f(TokenEnds(now, nil), none)
	f(TokenEnds(now, []TokenEnd{{4, now.Add(time.Hour)}, {2, now.Add(24 * time.Hour)}}),
		"line 4 of TOKENS_FILE ends on 2026-03-01")
	f(TokenEnds(now, []TokenEnd{{4, now}, {2, now}}), "lines 4, 2")
	f(TokenEnds(now, []TokenEnd{{4, now.Add(-time.Hour)}}), "ended on 2026-03-01, so its clients are rejected")
}

// TestAdviceOnUnreachableNodesIsAValidCommand reads the command as it is typed.
func TestAdviceOnUnreachableNodesIsAValidCommand(t *testing.T) {
	nodes := states.New(t, "w1", "w2").Nodes()
	got := NodesUnreachable(Outage{Nodes: nodes, HasLeader: true})
	if _, command, _ := strings.Cut(got, "raftmetrics "); !strings.Contains(got, "w1, w2") || command != "node rm w1" {
		t.Errorf("%q, want the names and a command as it is typed", got)
	}
	got = NodesUnreachable(Outage{Nodes: nodes})
	for _, want := range []string{
		"w1 at " + nodes[0].Address() + ", w2 at " + nodes[1].Address(), "WORKER_HOSTS", "raftmetrics node add",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in %q", want, got)
		}
	}
}

// TestAdviceOnFutureSamplesIsShort names few metrics of many.
func TestAdviceOnFutureSamplesIsShort(t *testing.T) {
	got := SamplesAhead([]string{"a", "b c", "d", "e"}, 1764239400_000000)
	const from = "raftmetrics rm --from 2025-11-27T10:30:00.000001Z -- "
	if !strings.HasPrefix(got, "4 metrics have samples") ||
		!strings.HasSuffix(got, ": "+from+"a && "+from+"'b c' && "+from+"d; the same for the others") {
		t.Errorf("advice: %s", got)
	}
}

// TestShellWordsStayText gives names of metrics to a shell, which must take each as one word and run nothing.
func TestShellWordsStayText(t *testing.T) {
	for _, text := range []string{
		"cpu_usage", "web load", "a'b", "$(id)", "`id`", "a;b", "a\\b", `a"b`, "*", "-y", "{a,b}", "!!", "über",
		"a\u202eb'\\c", "\u200b", "#a", "~", "a&b|c>d",
	} {
		word := shellWord(text)
		out, err := exec.CommandContext(t.Context(), "bash", "-c", "printf '%s|' "+word).Output()
		if err != nil || string(out) != text+"|" {
			t.Errorf("%q is written %s, which a shell reads as %q, %v", text, word, out, err)
		}
		if strings.ContainsAny(word, "\u202e\u200b") {
			t.Errorf("%q has characters that a terminal does not show: %q", text, word)
		}
	}
}
