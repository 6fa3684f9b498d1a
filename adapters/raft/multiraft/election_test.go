package multiraft

import (
	"fmt"
	"slices"
	"testing"
	"testing/cryptotest"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// slowSyncTicks is the longest fsync with which a quorum must elect a leader.
const slowSyncTicks = 5 * electionTicks

// forSeeds repeats a test with different election timeouts, which raft draws from crypto/rand.
func forSeeds(t *testing.T, test func(t *testing.T, seed int)) {
	t.Helper()
	const variants = 30 // Tests also derive delays from their number, so it stays small.
	for _, seed := range testseed.Range(t, variants) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			cryptotest.SetGlobalRandom(t, seed)
			test(t, int(seed%variants))
		})
	}
}

// slowDisk is a disk that other Raft groups keep busy: a write waits for the fsync in progress, and then for its own.
type slowDisk struct {
	member    *member
	syncTicks int
	elapsed   int
	syncing   int // how many of the held appends
}

// passSlowly is pass with slow disks.
func (c *testCluster) passSlowly(ticks int, disks ...*slowDisk) {
	c.t.Helper()
	for range ticks {
		for _, d := range disks {
			m := d.member
			m.holdAppends = true
			d.elapsed++
			if d.elapsed%d.syncTicks != 0 {
				continue
			}
			var events []Event
			for _, a := range m.heldAppends[:d.syncing] {
				events = append(events, c.write(m, a))
			}
			m.heldAppends = m.heldAppends[d.syncing:]
			d.syncing = len(m.heldAppends)
			c.step(m, events...)
		}
		c.settle()
		c.pass(1)
	}
}

// electWithin returns the first running member that leads.
func (c *testCluster) electWithin(ticks int, disks ...*slowDisk) *member {
	c.t.Helper()
	for range ticks {
		c.passSlowly(1, disks...)
		for _, m := range c.members {
			if !m.down && m.core.Status().Leads {
				return m
			}
		}
	}
	c.t.Fatalf("no leader after %d ticks", ticks)
	return nil
}

// commitWithout commits the command "x", which the lagging members do not get.
func (c *testCluster) commitWithout(leader *member, lagging ...*member) {
	c.t.Helper()
	c.drop = func(m *raftpb.Message) bool { return slices.Contains(lagging, c.members[m.GetTo()]) }
	c.step(leader, Propose{Ticket: 1, Command: []byte("x")})
	c.settle()
	c.wantDone(leader, 1, nil, "did x")
	c.drop = nil
}

func TestQuorumWithSlowDiskElectsAndKeepsLeader(t *testing.T) {
	f := func(name string, voters []uint64, syncTicks ...int) {
		t.Run(name, func(t *testing.T) {
			forSeeds(t, func(t *testing.T, seed int) {
				t.Helper()
				c := newCluster(t, Limits{}, voters...)
				old := c.leader()
				quorum := c.others(old)[:len(voters)/2+1]
				c.commitWithout(old, [][]*member{nil, quorum[:1], quorum[1:]}[seed%3]...)
				for _, m := range c.members {
					m.down = !slices.Contains(quorum, m)
				}
				var disks []*slowDisk
				for i, ticks := range syncTicks {
					disks = append(disks, &slowDisk{member: quorum[i], syncTicks: ticks, elapsed: 7 * seed})
				}
				l := c.electWithin((len(quorum)-1)*abstainTicksMax, disks...) // each fast replica backs off by itself
				term := l.core.Status().Term
				c.passSlowly(8*slowSyncTicks, disks...)
				c.step(l, Propose{Ticket: 2, Command: []byte("y")})
				c.passSlowly(4*slowSyncTicks, disks...)
				c.wantDone(l, 2, nil, "did y")
				c.wantApplied(l, "x", "y")
				if s := l.core.Status(); !s.Leads || s.Term != term {
					t.Errorf("status %+v, want still the leader of term %d", s, term)
				}
			})
		})
	}
	f("2 s", []uint64{1, 2, 3}, 2*electionTicks)
	f("5 s", []uint64{1, 2, 3}, slowSyncTicks)
	f("5 s and 2 s", []uint64{1, 2, 3}, slowSyncTicks, 2*electionTicks)
	f("5 s, five voters", []uint64{1, 2, 3, 4, 5}, slowSyncTicks)
}

// TestElectionAfterLongOutageIsPrompt has only one replica that can win, so that no vote is split.
func TestElectionAfterLongOutageIsPrompt(t *testing.T) {
	f := func(name string, setFault func(c *testCluster, voter *member, on bool)) {
		t.Run(name, func(t *testing.T) {
			forSeeds(t, func(t *testing.T, _ int) {
				t.Helper()
				c := newCluster(t, Limits{}, 1, 2, 3)
				old := c.leader()
				voter := c.others(old)[0]
				c.commitWithout(old, voter)
				old.down = true
				setFault(c, voter, true)
				c.pass(60 * electionTicks)
				setFault(c, voter, false)
				c.electWithin(2 * electionTicks)
			})
		})
	}
	f("unreachable", func(_ *testCluster, voter *member, on bool) { voter.cut = on })
	f("votes are lost", func(c *testCluster, _ *member, on bool) {
		c.drop = func(m *raftpb.Message) bool { return on && m.GetType() == raftpb.MsgVoteResp }
	})
	f("stalled disk", func(c *testCluster, voter *member, on bool) {
		c.release(voter)
		voter.holdAppends = on
	})
}

// TestBackoffIsCapped delays one vote by minutes, and loses the next.
func TestBackoffIsCapped(t *testing.T) {
	c := newCluster(t, Limits{}, 1, 2, 3)
	old := c.leader()
	voter := c.others(old)[0]
	c.commitWithout(old, voter)
	old.down = true
	voter.holdAppends = true
	c.pass(10 * backoffTicksMax)
	c.release(voter)
	c.drop = func(m *raftpb.Message) bool { return m.GetType() == raftpb.MsgVoteResp }
	c.pass(3 * electionTicks)
	c.drop = nil
	c.electWithin(backoffTicksMax + 2*electionTicks)
}

// TestAbstentionOutlastsSlowElection restarts a leader without an entry that only one follower has, before or during
// the election of its successor.
func TestAbstentionOutlastsSlowElection(t *testing.T) {
	forSeeds(t, func(t *testing.T, seed int) {
		t.Helper()
		c := newCluster(t, Limits{}, 1, 2, 3)
		lost := c.leader()
		lags, intact := c.others(lost)[0], c.others(lost)[1]
		begin := lost.log.mu.groups[testGroup].state.Last
		c.commitWithout(lost, lags)
		lost.down = true
		lost.cutLog(begin)
		disk := &slowDisk{member: c.others(lost)[seed%2], syncTicks: slowSyncTicks}
		c.passSlowly(seed, disk)
		c.start(lost)
		if next := c.electWithin(abstainTicksMax, disk); next != intact {
			t.Fatalf("member %d leads, want %d, which alone has the acknowledged entry", next.id, intact.id)
		}
		c.passSlowly(4*slowSyncTicks, disk)
		c.wantApplied(lost, "x")
	})
}

// TestAbstentionEnds restarts a leader whose followers run, but cannot elect one of them.
func TestAbstentionEnds(t *testing.T) {
	f := func(name string, ticks int, inject func(c *testCluster, old *member)) {
		t.Run(name, func(t *testing.T) {
			forSeeds(t, func(t *testing.T, _ int) {
				t.Helper()
				c := newCluster(t, Limits{}, 1, 2, 3)
				old := c.leader()
				inject(c, old)
				c.start(old)
				c.electWithin(ticks + 10*electionTicks)
			})
		})
	}
	f("cut link", abstainTicks, func(c *testCluster, old *member) {
		c.drop = func(m *raftpb.Message) bool { return m.GetFrom() != old.id && m.GetTo() != old.id }
	})
	f("stalled disk", backoffTicksMax+abstainTicks, func(c *testCluster, old *member) {
		c.others(old)[0].holdAppends = true
	})
	f("votes are lost", abstainTicksMax, func(c *testCluster, old *member) {
		c.drop = func(m *raftpb.Message) bool {
			return m.GetType() == raftpb.MsgVoteResp && m.GetFrom() != old.id && m.GetTo() != old.id
		}
	})
}

// TestKnownLogsEndAbstention restarts a leader and a replica that has missed its term, as after a stop of one node
// after the other. In half of the runs, only the latter reaches both others.
func TestKnownLogsEndAbstention(t *testing.T) {
	forSeeds(t, func(t *testing.T, seed int) {
		t.Helper()
		c := newCluster(t, Limits{}, 1, 2, 3)
		first := c.leader()
		first.down = true
		c.commitWithout(c.electWithin(20*electionTicks), first)
		for _, m := range c.members {
			c.start(m)
		}
		if seed%2 == 1 {
			c.drop = func(m *raftpb.Message) bool { return m.GetFrom() != first.id && m.GetTo() != first.id }
		}
		c.electWithin(abstainTicks)
	})
}

// TestVoteSurvivesACrash has a replica vote in a term that it has stored already. The vote must be on disk before it is
// sent, or a restart would allow a second one, and with it two leaders.
func TestVoteSurvivesACrash(t *testing.T) {
	c := newCluster(t, Limits{}, 1, 2, 3, 4, 5)
	leader := c.leader()
	c.commitWithout(leader)
	others := c.others(leader)
	// A rival of the leader has voted for itself, and so abstains after a restart.
	i := slices.IndexFunc(others, func(m *member) bool { return m.core.hardState.vote == leader.id })
	others[0], others[i] = others[i], others[0]
	voter, outdated, first, second := others[0], others[1], others[2], others[3]
	status := leader.core.Status()
	var granted, rejected []uint64
	c.drop = func(m *raftpb.Message) bool {
		if m.GetType() == raftpb.MsgVoteResp && m.GetReject() {
			rejected = append(rejected, m.GetTo())
		} else if m.GetType() == raftpb.MsgVoteResp {
			granted = append(granted, m.GetTo())
		}
		return true
	}
	requestVote := func(candidate *member, lastIndex uint64) {
		c.step(voter, Receive{Message: &raftpb.Message{
			Type: raftpb.MsgVote.Enum(), From: &candidate.id, To: &voter.id,
			Term: new(status.Term + 1), LogTerm: &status.Term, Index: &lastIndex,
		}})
	}

	c.start(voter) // It forgets its leader, and so listens to candidates.
	requestVote(outdated, status.Commit-1)
	voter.holdAppends = true
	requestVote(first, status.Commit)
	if len(granted) > 0 {
		t.Fatal("the vote was sent before it was written")
	}
	c.release(voter)
	c.start(voter)
	requestVote(second, status.Commit)
	if !slices.Equal(granted, []uint64{first.id}) || !slices.Equal(rejected, []uint64{outdated.id, second.id}) {
		t.Errorf("voted for %v and rejected %v, want a vote for %d only", granted, rejected, first.id)
	}
}
