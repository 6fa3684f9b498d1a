package rpc_test

import (
	"context"
	"crypto/sha256"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"go.uber.org/goleak"
	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/adapters/rpc"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/stream"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func newNode(tb testing.TB, id string, incarnation uint64) cluster.Node {
	tb.Helper()
	nodeID, err := cluster.NewNodeID(id)
	if err != nil {
		tb.Fatal(err)
	}
	n, err := cluster.NewNode(nodeID, cluster.Worker, id+":8080", cluster.Incarnation(incarnation))
	if err != nil {
		tb.Fatal(err)
	}
	return n
}

func newLoneRing(tb testing.TB, self cluster.Node) *link.Keyring {
	tb.Helper()
	seed := sha256.Sum256([]byte(self.ID().String()))
	k, err := link.NewKeyring(self, seed[:])
	if err != nil {
		tb.Fatal(err)
	}
	return k
}

func newRing(tb testing.TB, id string) *link.Keyring {
	tb.Helper()
	k := newLoneRing(tb, newNode(tb, id, 1))
	if err := k.Join("cluster", make([]byte, link.ClusterKeyBytes)); err != nil {
		tb.Fatal(err)
	}
	shards, err := shard.NewMap(1, 1)
	if err != nil {
		tb.Fatal(err)
	}
	members := []cluster.Node{newNode(tb, "remote", 1), newNode(tb, "local", 1)}
	state, err := cluster.NewState(cluster.Blueprint{ClusterID: "cluster", Shards: shards, ReplicationFactor: 1},
		members, 1)
	if err != nil {
		tb.Fatal(err)
	}
	k.Follow(func() *cluster.State { return state })
	return k
}

// remote is another node.
type remote struct {
	*outboundmock.MockNode

	caller *link.Keyring // of local, whose clients are all in one process

	// plain, when not nil, replaces the mock in benchmarks: a mock is slow.
	plain   outbound.BatchProposer
	id      cluster.NodeID
	address string
	stop    func() // stops it abruptly, like a kill; once
	quit    func() // stops its servers gracefully
}

func newRemote(tb testing.TB) *remote {
	tb.Helper()
	ctrl := gomock.NewController(tb)
	r := &remote{
		MockNode: outboundmock.NewMockNode(ctrl), caller: newRing(tb, "local"),
		id: newNode(tb, "remote", 1).ID(), address: "127.0.0.1:0",
	}
	r.start(tb)
	return r
}

func (r *remote) proposing() outbound.BatchProposer {
	if r.plain != nil {
		return r.plain
	}
	return r
}

// start serves at r.address.
func (r *remote) start(tb testing.TB) {
	tb.Helper()
	l, err := net.Listen("tcp", r.address)
	if err != nil {
		tb.Fatal(err)
	}
	r.address = l.Addr().String()
	log := zerolog.New(zerolog.NewTestWriter(tb))
	server := rpc.NewServer(r, nil, log)
	proposals := stream.NewProposalServer(r.proposing(), log)
	links := link.NewServer(link.ServerOptions{
		Keyring: newRing(tb, "remote"), Log: log,
		Acceptors: map[link.Purpose]func(context.Context, *link.Conn){
			link.RPC:       server.Accept,
			link.Proposals: func(ctx context.Context, c *link.Conn) { _ = proposals.Serve(ctx, c.Peer().Node.ID(), c) },
		},
	})
	mux := http.NewServeMux()
	mux.Handle(link.Path, links)
	public := &http.Server{Handler: mux, ReadHeaderTimeout: time.Second}
	ctx, cancel := context.WithCancel(context.Background())
	var work sync.WaitGroup
	work.Go(func() { _ = public.Serve(l) })
	work.Go(func() { _ = server.Run(ctx) })
	work.Go(func() { _ = proposals.Run(ctx) })
	r.quit = cancel
	r.stop = sync.OnceFunc(func() {
		_ = public.Close()
		_ = links.Close()
		cancel()
		work.Wait()
	})
	tb.Cleanup(r.stop)
}

// newStoppedPeer returns a client of a node whose process is stopped while its kernel still accepts bytes. Call end
// inside the synctest bubble.
func newStoppedPeer(t *testing.T) (c *rpc.Client, end func()) {
	t.Helper()
	var far net.Conn
	c = rpc.NewClient(newNode(t, "remote", 1).ID(), func(context.Context, link.Purpose) (net.Conn, error) {
		var near net.Conn
		near, far = net.Pipe()
		go func() { _, _ = io.Copy(io.Discard, far) }()
		return near, nil
	})
	return c, func() {
		c.Close()
		_ = far.Close()
		synctest.Wait()
	}
}

// peers returns the peers of a node called local, which reach r.
func (r *remote) peers(tb testing.TB) *rpc.Peers {
	tb.Helper()
	p := rpc.NewPeers(&link.Dialer{Keyring: r.caller}, func(id cluster.NodeID) (string, bool) {
		return r.address, id == r.id
	}, states.Dials(nil))
	tb.Cleanup(p.Close)
	return p
}
