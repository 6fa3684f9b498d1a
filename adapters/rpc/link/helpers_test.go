package link_test

import (
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"go.uber.org/goleak"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const clusterID = "c0ffee00c0ffee00c0ffee00c0ffee00"

func key(b byte) []byte {
	k := make([]byte, link.ClusterKeyBytes)
	for i := range k {
		k[i] = b
	}
	return k
}

// seed returns the private key of an incarnation of a node.
func seed(id string, incarnation uint64) []byte {
	s := sha256.Sum256(fmt.Append(nil, id, incarnation))
	return s[:]
}

// node returns an incarnation of a node with its public key.
func node(tb testing.TB, id string, incarnation uint64) cluster.Node {
	tb.Helper()
	nodeID, err := cluster.NewNodeID(id)
	if err != nil {
		tb.Fatal(err)
	}
	n, err := cluster.NewNode(nodeID, cluster.Worker, id+":8080", cluster.Incarnation(incarnation))
	if err != nil {
		tb.Fatal(err)
	}
	public, _ := ed25519.NewKeyFromSeed(seed(id, incarnation)).Public().(ed25519.PublicKey)
	return n.WithKey(cluster.NodeKey(public))
}

func loneRing(tb testing.TB, id string, incarnation uint64) *link.Keyring {
	tb.Helper()
	k, err := link.NewKeyring(node(tb, id, incarnation), seed(id, incarnation))
	if err != nil {
		tb.Fatal(err)
	}
	return k
}

func ring(tb testing.TB, id string, incarnation uint64, secret []byte) *link.Keyring {
	tb.Helper()
	k := loneRing(tb, id, incarnation)
	if err := k.Join(clusterID, secret); err != nil {
		tb.Fatal(err)
	}
	return k
}

// testServer is a link server behind an HTTP server on loopback.
type testServer struct {
	*link.Server
	ring    *link.Keyring
	address string
	conns   chan *link.Conn // connections given to the Raft acceptor, which waits until they are closed
}

func serve(tb testing.TB, options link.ServerOptions) *testServer {
	tb.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	return serveOn(tb, l, options)
}

func serveOn(tb testing.TB, l net.Listener, options link.ServerOptions) *testServer {
	tb.Helper()
	s := &testServer{
		ring: options.Keyring, address: l.Addr().String(), conns: make(chan *link.Conn, 2*link.ConnsPerNodeMax),
	}
	options.Log = zerolog.New(zerolog.NewTestWriter(tb))
	if options.Acceptors == nil {
		options.Acceptors = map[link.Purpose]func(context.Context, *link.Conn){
			link.Raft: func(ctx context.Context, c *link.Conn) {
				s.conns <- c
				// Keep the connection open until the test closes it.
				select {
				case <-ctx.Done():
				case <-c.Closed():
				}
			},
		}
	}
	s.Server = link.NewServer(options)
	mux := http.NewServeMux()
	mux.Handle(link.Path, s.Server)
	h := &http.Server{Handler: mux, ReadHeaderTimeout: time.Second}
	var done sync.WaitGroup
	done.Go(func() { _ = h.Serve(l) })
	tb.Cleanup(func() {
		_ = h.Close()
		_ = s.Close()
		done.Wait()
	})
	return s
}

// formCluster makes the nodes of the keyrings members of one cluster.
func formCluster(tb testing.TB, rings ...*link.Keyring) {
	tb.Helper()
	var nodes []cluster.Node
	for _, k := range rings {
		if !slices.ContainsFunc(nodes, func(n cluster.Node) bool { return n.ID() == k.Self().ID() }) {
			nodes = append(nodes, k.Self())
		}
	}
	follow(tb, nodes, rings...)
}

// follow makes the rings trust the nodes.
func follow(tb testing.TB, nodes []cluster.Node, rings ...*link.Keyring) {
	tb.Helper()
	shards, err := shard.NewMap(1, 1)
	if err != nil {
		tb.Fatal(err)
	}
	state, err := cluster.NewState(cluster.Blueprint{ClusterID: clusterID, Shards: shards, ReplicationFactor: 1}, nodes,
		1)
	if err != nil {
		tb.Fatal(err)
	}
	for _, k := range rings {
		k.Follow(func() *cluster.State { return state })
	}
}

// dial opens a link between two members of a cluster. The test closes it.
func dial(tb testing.TB, d *link.Dialer, s *testServer, expects string) (*link.Conn, error) {
	tb.Helper()
	var id cluster.NodeID
	if expects != "" {
		id = node(tb, expects, 1).ID()
	}
	formCluster(tb, s.ring, d.Keyring)
	c, err := d.Dial(tb.Context(), s.address, id, link.Raft)
	if err == nil {
		tb.Cleanup(func() { _ = c.Close() })
	}
	return c, err
}

func wantReason(tb testing.TB, err error, want link.Reason) {
	tb.Helper()
	if got := link.ReasonOf(err); got != want {
		tb.Fatalf("reason=%q (%v), want %q", got, err, want)
	}
}
