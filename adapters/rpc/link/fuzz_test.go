package link

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net"
	"testing"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/frame"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// scripted reads the fuzzer's input and discards writes.
type scripted struct {
	net.Conn
	io.Reader
}

func (s scripted) Read(b []byte) (int, error) { return s.Reader.Read(b) }

func (scripted) Write(b []byte) (int, error) { return len(b), nil }

func fuzzRing(tb testing.TB, id string) *Keyring {
	tb.Helper()
	nodeID, err := cluster.NewNodeID(id)
	if err != nil {
		tb.Fatal(err)
	}
	n, err := cluster.NewNode(nodeID, cluster.Worker, id+":1", 1)
	if err != nil {
		tb.Fatal(err)
	}
	k, err := NewKeyring(n, make([]byte, 32))
	if err != nil {
		tb.Fatal(err)
	}
	if err := k.Join("c", make([]byte, ClusterKeyBytes)); err != nil {
		tb.Fatal(err)
	}
	shards, err := shard.NewMap(1, 1)
	if err != nil {
		tb.Fatal(err)
	}
	state, err := cluster.NewState(cluster.Blueprint{ClusterID: "c", Shards: shards, ReplicationFactor: 1},
		[]cluster.Node{n}, 1)
	if err != nil {
		tb.Fatal(err)
	}
	k.Follow(func() *cluster.State { return state })
	return k
}

func framed(tb testing.TB, messages ...any) []byte {
	tb.Helper()
	var b []byte
	for _, m := range messages {
		body, err := json.Marshal(m)
		if err != nil {
			tb.Fatal(err)
		}
		start := len(b)
		b = append(frame.Begin(b, frame.Handshake), body...)
		frame.Seal(b[start:])
	}
	return b
}

// FuzzServerHandshake feeds a server arbitrary client input. It must neither panic nor accept.
func FuzzServerHandshake(f *testing.F) {
	ring := fuzzRing(f, "server")
	self := fuzzRing(f, "client").Self()
	for _, purpose := range []Purpose{Raft, adoption, "?"} {
		f.Add(framed(f, hello{
			Version: Version, Purpose: purpose, Proofs: [][]byte{make([]byte, 32)}, identity: identityOf(self, "c"),
		}))
	}
	f.Add([]byte{0xff, 0xff, 0xff, 0xff})
	s := NewServer(ServerOptions{
		Keyring: ring, Log: zerolog.Nop(),
		Acceptors: map[Purpose]func(context.Context, *Conn){Raft: func(context.Context, *Conn) {}},
		Adoption:  &AdoptionOptions{Key: []byte("secret")},
	})
	f.Fuzz(func(t *testing.T, input []byte) {
		if peer, err := s.handshake(&exchange{
			Conn: scripted{Reader: bytes.NewReader(input)}, binding: []byte("binding"),
		}); err == nil {
			t.Fatalf("accepted %+v", peer)
		}
	})
}

// FuzzClientHandshake feeds a client arbitrary server responses. It must neither panic nor accept.
func FuzzClientHandshake(f *testing.F) {
	ring := fuzzRing(f, "client")
	f.Add(framed(f, verdict{Proof: make([]byte, 32), identity: identityOf(ring.Self(), "c")}))
	f.Add(framed(f, verdict{Rejection: &wireRejection{Reason: WrongKey}}))
	f.Fuzz(func(t *testing.T, input []byte) {
		x := &exchange{Conn: scripted{Reader: bytes.NewReader(input)}, binding: []byte("binding")}
		if peer, err := x.connect(ring, cluster.NodeID{}, Raft); err == nil {
			t.Fatalf("believed %+v", peer)
		}
	})
}
