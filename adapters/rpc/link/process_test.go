package link

import (
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// twins is a node with a link to the first of two processes of member b.
type twins struct {
	*Keyring
	link   *Conn
	far    net.Conn // the other end of link
	second Peer
}

func newTwins(t *testing.T) twins {
	t.Helper()
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	a, err := identity{Node: "a", Role: "worker", Address: "a:1", Incarnation: 1}.node(cluster.NodeKey{})
	must(err)
	b, err := identity{Node: "b", Role: "worker", Address: "b:1", Incarnation: 1}.node(cluster.NodeKey{})
	must(err)
	shards, err := shard.NewMap(1, 1)
	must(err)
	plan := cluster.Blueprint{ClusterID: "c", Shards: shards, ReplicationFactor: 1}
	state, err := cluster.NewState(plan, []cluster.Node{a, b}, 1)
	must(err)
	k, err := NewKeyring(a, make([]byte, 32))
	must(err)
	must(k.Join("c", NewClusterKey()))
	k.Follow(func() *cluster.State { return state })
	first := Peer{Node: b, Purpose: Raft, process: "first"}
	must(k.admitCaller(first, "host-1"))
	near, far := net.Pipe()
	link := newConn(near, near, k, first)
	t.Cleanup(func() { _ = link.Close() })
	go func() { _, _ = io.Copy(io.Discard, link) }()
	return twins{Keyring: k, link: link, far: far, second: Peer{Node: b, Purpose: Raft, process: "second"}}
}

// ping reports whether the first process can send on its link.
func (w twins) ping() bool {
	_, err := w.far.Write([]byte{0})
	synctest.Wait()
	return err == nil
}

func TestASecondProcessIsRejectedAndNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTwins(t)
		for i, want := range []Reason{Busy, Busy, Busy, Busy, NotAMember, NotAMember} {
			err := w.admitCaller(w.second, "host-2")
			named := strings.Contains(strings.Join(w.Duplicates(), ""), "node b, on host-2")
			if ReasonOf(err) != want || named != (want == NotAMember) || !w.ping() {
				t.Fatalf("after %d s: %v, duplicates %q, want %s", i, err, w.Duplicates(), want)
			}
			time.Sleep(time.Second)
		}
		if err := w.admitCallee(w.second, "host-2:1"); ReasonOf(err) != WrongNode {
			t.Errorf("a link to the second process: %v, want %s", err, WrongNode)
		}
		time.Sleep(contenderKept)
		if got := w.Duplicates(); got != nil {
			t.Errorf("duplicates %q after it has stopped", got)
		}
	})
}

func TestADuplicateStaysRejectedWhileTheOriginalIsAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTwins(t)
		for elapsed := time.Duration(0); elapsed < 3*contenderKept; elapsed += time.Second {
			if elapsed < 2*runningWithin {
				w.ping()
			}
			if w.admitCaller(w.second, "host-2") == nil || w.admitCallee(w.second, "host-2:1") == nil {
				t.Fatalf("the duplicate is admitted after %v", elapsed)
			}
			time.Sleep(time.Second)
		}
		restarted := Peer{Node: w.second.Node, Purpose: Raft, process: "third"}
		if err := w.admitCaller(restarted, "host-1"); err != nil {
			t.Errorf("the restarted original: %v", err)
		}
		if w.admitCallee(w.second, "b:1") != nil || w.admitCaller(w.second, "host-2") != nil {
			t.Error("the process at the member's address is rejected")
		}
	})
}

func TestASuccessorIsAdmitted(t *testing.T) {
	for name, before := range map[string]func(twins) error{
		"the first has closed its links": func(w twins) error { return w.link.Close() },
		"it has the member's address":    func(w twins) error { return w.admitCallee(w.second, "b:1") },
		"the first is no longer heard": func(twins) error {
			time.Sleep(runningWithin)
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newTwins(t)
				if err := before(w); err != nil {
					t.Fatal(err)
				}
				if err := w.admitCaller(w.second, "host-2"); err != nil || w.ping() {
					t.Errorf("admitCaller=%v, want nil and no link of the first process", err)
				}
			})
		})
	}
}
