package wire

import (
	"bytes"
	"context"
	"crypto/sha256"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/goleak"
	"go.uber.org/mock/gomock"
	"google.golang.org/protobuf/proto"

	"github.com/raftmetrics/raftmetrics/adapters/rpc"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/stream"
	"github.com/raftmetrics/raftmetrics/adapters/system"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// host is the part of a node that communicates with others. Host i has replica i of every Raft group.
type host struct {
	node      cluster.Node
	listener  net.Listener
	reach     atomic.Value // string: where the others connect to
	peers     *rpc.Peers
	transport *stream.Transport
	fetcher   *stream.SnapshotFetcher
	got       chan *raftpb.Message
}

func (h *host) address() string {
	text, _ := h.reach.Load().(string)
	return text
}

// content is the snapshot that every node offers.
var content = bytes.Repeat([]byte("snapshot"), 1<<17)

type shelf struct{}

func (shelf) OpenSnapshot(context.Context, shard.ID, []byte) (outbound.SnapshotData, error) {
	return outbound.SnapshotData{ReadCloser: io.NopCloser(bytes.NewReader(content))}, nil
}

// received is a snapshot's writer in memory.
type received struct{ bytes.Buffer }

func (*received) Request() []byte              { return nil }
func (*received) Commit(context.Context) error { return nil }
func (*received) Abort() error                 { return nil }

func newHost(t *testing.T, name string, incarnation uint64) *host {
	t.Helper()
	id, err := cluster.NewNodeID(name)
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	h := &host{listener: l, got: make(chan *raftpb.Message, 1024)}
	if h.node, err = cluster.NewNode(id, cluster.Worker, l.Addr().String(),
		cluster.Incarnation(incarnation)); err != nil {
		t.Fatal(err)
	}
	h.reach.Store(l.Addr().String())
	return h
}

// connect starts hosts that know each other.
func connect(t *testing.T, hosts ...*host) {
	t.Helper()
	for _, h := range hosts {
		h.start(t, hosts)
	}
}

// stateOf returns the state of a cluster of these hosts.
func stateOf(t *testing.T, hosts []*host) *cluster.State {
	t.Helper()
	var nodes []cluster.Node
	for _, h := range hosts {
		nodes = append(nodes, h.node)
	}
	shards, err := shard.NewMap(1, 1)
	if err != nil {
		t.Fatal(err)
	}
	state, err := cluster.NewState(cluster.Blueprint{ClusterID: "cluster", Shards: shards, ReplicationFactor: 1}, nodes,
		1)
	if err != nil {
		t.Fatal(err)
	}
	return state
}

func (h *host) start(t *testing.T, hosts []*host) {
	t.Helper()
	seed := sha256.Sum256([]byte(h.node.ID().String()))
	ring, err := link.NewKeyring(h.node, seed[:])
	if err != nil {
		t.Fatal(err)
	}
	if err := ring.Join("cluster", make([]byte, link.ClusterKeyBytes)); err != nil {
		t.Fatal(err)
	}
	ring.Follow(func() *cluster.State { return stateOf(t, hosts) })
	h.peers = rpc.NewPeers(&link.Dialer{Keyring: ring}, func(id cluster.NodeID) (string, bool) {
		for _, other := range hosts {
			if other.node.ID() == id {
				return other.address(), true
			}
		}
		return "", false
	}, states.Dials(nil))
	log := zerolog.New(zerolog.NewTestWriter(t))
	h.transport, err = stream.New(stream.Config{
		Locate: func(_, replica uint64) (cluster.NodeID, bool) {
			return hosts[replica].node.ID(), true
		},
		Dial: func(ctx context.Context, id cluster.NodeID) (net.Conn, error) {
			return h.peers.Dial(ctx, id, link.Raft)
		},
		Receive: func(_ uint64, m *raftpb.Message) {
			select {
			case h.got <- m:
			default:
			}
		},
		Entropy: system.Entropy{}, Log: log,
	})
	if err != nil {
		t.Fatal(err)
	}
	h.fetcher = stream.NewSnapshotFetcher(func(ctx context.Context, id cluster.NodeID) (net.Conn, error) {
		return h.peers.Dial(ctx, id, link.Snapshot)
	})
	own := outboundmock.NewMockNode(gomock.NewController(t))
	own.EXPECT().DigestAt(gomock.Any(), gomock.Any(), gomock.Any()).
		Return(outbound.ReplicaDigest{Index: uint64(h.node.Incarnation())}, nil).AnyTimes()
	calls := rpc.NewServer(own, nil, log)
	sender := stream.NewSnapshotSender(shelf{}, nil, 64<<20)
	links := link.NewServer(link.ServerOptions{
		Keyring: ring, Log: log,
		Acceptors: map[link.Purpose]func(context.Context, *link.Conn){
			link.RPC: calls.Accept,
			link.Raft: func(ctx context.Context, c *link.Conn) {
				_ = h.transport.Serve(ctx, c.Peer().Node.ID(), c)
			},
			link.Snapshot: func(ctx context.Context, c *link.Conn) { _ = sender.Serve(ctx, c) },
		},
	})
	h.run(t, links, calls)
}

func (h *host) run(t *testing.T, links *link.Server, calls *rpc.Server) {
	t.Helper()
	mux := http.NewServeMux()
	mux.Handle(link.Path, links)
	public := &http.Server{Handler: mux, ReadHeaderTimeout: time.Second}
	ctx, cancel := context.WithCancel(context.Background())
	var work sync.WaitGroup
	work.Go(func() { _ = public.Serve(h.listener) })
	work.Go(func() { _ = calls.Run(ctx) })
	work.Go(func() { _ = h.transport.Run(ctx) })
	t.Cleanup(func() {
		cancel()
		h.peers.Close()
		_ = public.Close()
		_ = links.Close()
		work.Wait()
	})
}

func (h *host) send(to, index uint64) {
	h.transport.Send(1, &raftpb.Message{
		Type: raftpb.MsgHeartbeat.Enum(), From: proto.Uint64(9), To: &to, Index: &index,
	}, 0)
}

// exchange sends until a message with this index arrived: what was sent before may be lost.
func exchange(t *testing.T, from *host, to uint64, at *host, index uint64) {
	t.Helper()
	deadline := time.After(20 * time.Second)
	again := time.NewTicker(20 * time.Millisecond)
	defer again.Stop()
	for {
		from.send(to, index)
		select {
		case m := <-at.got:
			if m.GetIndex() == index {
				return
			}
		case <-again.C:
		case <-deadline:
			t.Fatalf("message %d did not arrive", index)
		}
	}
}

func TestNodesTalk(t *testing.T) {
	a, b := newHost(t, "a", 1), newHost(t, "b", 2)
	connect(t, a, b)
	exchange(t, a, 1, b, 5)
	exchange(t, b, 0, a, 6)
	for _, way := range []struct{ from, to *host }{{a, b}, {b, a}} {
		digest, err := way.from.peers.Client(way.to.node.ID()).DigestAt(t.Context(), 1, 0)
		if err != nil || digest.Index != uint64(way.to.node.Incarnation()) {
			t.Errorf("digest=%+v, %v", digest, err)
		}
	}
	to := &received{}
	if err := a.fetcher.Fetch(t.Context(), b.node.ID(), 1, nil, to); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(to.Bytes(), content) {
		t.Errorf("received %d bytes, want the snapshot's %d", to.Len(), len(content))
	}
}

// freezer is a TCP relay that can stop passing bytes on, as a cut cable or a stopped process does:
// connections stay open and nothing comes.
type freezer struct {
	listener net.Listener
	target   string
	frozen   atomic.Bool
	thawed   chan struct{}
	work     sync.WaitGroup
	mu       sync.Mutex
	conns    []net.Conn
}

func newFreezer(t *testing.T, target string) *freezer {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	f := &freezer{listener: l, target: target, thawed: make(chan struct{})}
	f.work.Go(f.accept)
	t.Cleanup(func() {
		_ = l.Close()
		f.mu.Lock()
		for _, c := range f.conns {
			_ = c.Close()
		}
		f.mu.Unlock()
		f.work.Wait()
	})
	return f
}

func (f *freezer) accept() {
	for {
		near, err := f.listener.Accept()
		if err != nil {
			return
		}
		far, err := net.Dial("tcp", f.target)
		if err != nil {
			_ = near.Close()
			continue
		}
		f.mu.Lock()
		f.conns = append(f.conns, near, far)
		f.mu.Unlock()
		f.work.Go(func() { f.relay(near, far) })
		f.work.Go(func() { f.relay(far, near) })
	}
}

func (f *freezer) relay(to, from net.Conn) {
	buf := make([]byte, 32<<10)
	for {
		n, err := from.Read(buf)
		if f.frozen.Load() {
			<-f.thawed
			_ = to.Close() // a connection that was frozen does not recover
			return
		}
		if err == nil {
			_, err = to.Write(buf[:n])
		}
		if err != nil {
			_ = to.Close()
			return
		}
	}
}

func TestFrozenNodeIsDetectedAndDoesNotBlockOthers(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for real time to pass")
	}
	a, b, c := newHost(t, "a", 1), newHost(t, "b", 2), newHost(t, "c", 3)
	f := newFreezer(t, b.listener.Addr().String())
	b.reach.Store(f.listener.Addr().String())
	connect(t, a, b, c)
	exchange(t, a, 1, b, 1)
	call := func(to *host) error {
		_, err := a.peers.Client(to.node.ID()).DigestAt(t.Context(), 1, 0)
		return err
	}
	if err := call(b); err != nil {
		t.Fatal(err)
	}

	f.frozen.Store(true)
	begin := time.Now()
	if err := call(b); fault.KindOf(err) != fault.Unavailable {
		t.Errorf("err=%v, want unavailable", err)
	}
	if took := time.Since(begin); took > rpc.PeerSilenceMax+2*time.Second {
		t.Errorf("a call to a frozen node took %v, want about %v", took, rpc.PeerSilenceMax)
	}
	for i := range uint64(50) { // its messages fill its own queue only
		a.send(1, 100+i)
		exchange(t, a, 2, c, 100+i)
	}
	if err := call(c); err != nil {
		t.Error(err)
	}

	close(f.thawed)
	f.frozen.Store(false)
	exchange(t, a, 1, b, 1000)
	for {
		err := call(b)
		if err == nil {
			break
		}
		if time.Since(begin) > 30*time.Second {
			t.Fatalf("calls do not recover: %v", err)
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Logf("noticed and recovered within %v", time.Since(begin).Round(time.Millisecond))
}
