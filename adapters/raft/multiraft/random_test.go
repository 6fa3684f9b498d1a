package multiraft

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/cryptotest"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// TestRandomFaults runs three cores under crashes that lose unwritten data, slow writes, lost and reordered messages,
// partitions, checkpoints and leadership transfers. It then checks that every acknowledged command was applied exactly
// once on every member, and that no read missed a command acknowledged before it began.
func TestRandomFaults(t *testing.T) {
	stored, completed := 0, 0
	for _, seed := range testseed.Range(t, 150) {
		ok := t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			cryptotest.SetGlobalRandom(t, seed)
			s := newStorm(t, seed)
			s.run()
			stored, completed = stored+s.stored, completed+s.completed
		})
		if !ok {
			t.FailNow()
		}
	}
	t.Logf("%d commands acknowledged, %d reads completed", stored, completed)
	if stored == 0 || completed == 0 {
		t.Fatal("the storms let nothing through: the test shows nothing")
	}
}

type faultRun struct {
	*testCluster
	rng     *rand.Rand
	ids     []uint64
	ticket  Ticket
	pending []requestOf[string]
	reads   []requestOf[[]string] // with what was acknowledged before
	loss    float64

	stored, completed int // final counts of acknowledged commands and completed reads
}

// requestOf is a request to one run of a member.
type requestOf[T any] struct {
	done   map[Ticket]ProposalDone
	reads  map[Ticket]ReadReady
	readAt map[Ticket]int
	ticket Ticket
	what   T
}

func newStorm(t *testing.T, seed uint64) *faultRun {
	t.Helper()
	rng := rand.New(rand.NewPCG(seed, 1))
	limits := Limits{TrailingEntriesMax: uint64(1 + rng.IntN(20)), CacheBytesMax: 1 +
		rng.IntN(2000), EntriesInFlightMax: 1 + rng.IntN(4), ApplyBytesMax: 1 + rng.IntN(100)}
	s := &faultRun{rng: rng, loss: rng.Float64() * 0.3}
	s.testCluster = newCluster(t, limits, 1, 2, 3)
	s.ids = []uint64{1, 2, 3}
	s.drop = func(*raftpb.Message) bool { return rng.Float64() < s.loss }
	return s
}

func (s *faultRun) run() {
	for range 1500 {
		s.now += TickInterval / 10
		m := s.members[s.ids[s.rng.IntN(3)]]
		switch k := s.rng.IntN(100); {
		case k < 30:
			s.deliverAny()
		case k < 45:
			s.each(func(m *member) { s.step(m, Tick{Count: 1}) })
		case k < 65:
			s.propose(s.leading(m))
		case k < 72:
			s.read(m)
		case k < 90:
			s.releaseOne(m)
		case k < 94:
			m.holdAppends = s.rng.IntN(2) > 0 || len(m.heldAppends) > 0
		case k < 95:
			if s.rng.IntN(3) == 0 {
				s.crash(m)
			}
		case k < 96:
			m.cut = !m.cut && s.rng.IntN(3) == 0
		case k < 97:
			m.checkpoint() // and the core learns of it later, if at all
		case k < 99:
			s.step(m, Durable{Index: m.durable.Index})
		default:
			s.step(m, TransferLeader{To: s.ids[s.rng.IntN(3)]})
		}
	}
	s.heal()
	s.check()
}

func (s *faultRun) each(f func(m *member)) {
	for _, id := range s.ids {
		f(s.members[id])
	}
}

// leading is usually a member that considers itself the leader.
func (s *faultRun) leading(m *member) *member {
	if s.rng.IntN(5) > 0 {
		s.each(func(other *member) {
			if other.core.Status().Leads {
				m = other
			}
		})
	}
	return m
}

func (s *faultRun) propose(m *member) {
	s.ticket++
	what := fmt.Sprintf("c%d", s.ticket)
	s.pending = append(s.pending, requestOf[string]{done: m.done, ticket: s.ticket, what: what})
	s.step(m, Propose{Ticket: s.ticket, Command: []byte(what)})
}

func (s *faultRun) read(m *member) {
	s.ticket++
	s.reads = append(s.reads,
		requestOf[[]string]{reads: m.reads, readAt: m.readAt, ticket: s.ticket, what: s.acknowledged()})
	s.step(m, Read{Ticket: s.ticket})
}

// acknowledged returns the commands acknowledged so far.
func (s *faultRun) acknowledged() (commands []string) {
	for _, a := range s.pending {
		if d, ok := a.done[a.ticket]; ok && d.Err == nil {
			commands = append(commands, a.what)
		}
	}
	return commands
}

// deliverAny delivers some messages in any order.
func (s *faultRun) deliverAny() {
	for n := min(len(s.wire), 8); n > 0; n-- {
		i := s.rng.IntN(len(s.wire))
		one := s.wire[i]
		rest := slices.Delete(slices.Clone(s.wire), i, i+1)
		s.wire = [][]byte{one}
		if s.rng.IntN(10) == 0 {
			rest = append(rest, one) // duplicate the message
		}
		s.deliverOne()
		s.wire = append(rest, s.wire...)
	}
}

func (s *faultRun) releaseOne(m *member) {
	if len(m.heldAppends) == 0 {
		return
	}
	a := m.heldAppends[0]
	m.heldAppends = m.heldAppends[1:]
	s.step(m, s.write(m, a))
}

func (s *faultRun) crash(m *member) {
	m.holdAppends = false
	s.start(m)
}

func (s *faultRun) heal() {
	s.loss = 0
	s.each(func(m *member) {
		m.cut = false
		s.release(m)
	})
	s.leader()
	s.pass(10 * electionTicks)
	l := s.leader()
	s.step(l, Propose{Ticket: 1 << 40, Command: []byte("end")})
	s.pass(snapshotRetryTicks * 3)
	s.wantDone(l, 1<<40, nil, "did end")
}

func (s *faultRun) check() {
	s.t.Helper()
	first := s.members[1].applied
	seen, place := map[string]int{}, map[string]int{}
	for i, c := range first {
		seen[c]++
		place[c] = i
	}
	s.each(func(m *member) {
		if !slices.Equal(m.applied, first) {
			s.t.Fatalf("member %d differs: %s / %s", m.id, strings.Join(m.applied, " "), strings.Join(first, " "))
		}
	})
	for _, a := range s.pending {
		d, ok := a.done[a.ticket]
		switch {
		case seen[a.what] > 1:
			s.t.Fatalf("%s is there %d times", a.what, seen[a.what])
		case ok && d.Err == nil && seen[a.what] != 1:
			s.t.Fatalf("%s was acknowledged and is lost", a.what)
		//nolint:errorlint // the core returns the sentinel itself
		case ok && d.Err == outbound.ErrNotProposed && seen[a.what] != 0:
			s.t.Fatalf("%s was rejected but applied", a.what)
		}
	}
	for _, r := range s.reads {
		if result, ok := r.reads[r.ticket]; !ok || result.Err != nil {
			continue
		}
		s.completed++
		for _, c := range r.what {
			if place[c] >= r.readAt[r.ticket] {
				s.t.Fatalf("a read saw %d commands and missed %s, number %d", r.readAt[r.ticket], c, place[c])
			}
		}
	}
	s.stored = len(s.acknowledged())
}
