package link_test

import (
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

func TestOnlyMembersAreLinked(t *testing.T) {
	server, client := node(t, "server", 7), node(t, "client", 9)
	other := node(t, "client", 10) // another key
	withOtherKey := client.WithKey(other.Key())
	for _, c := range []struct {
		name                  string
		knownThere, knownHere []cluster.Node
		want                  link.Reason
	}{
		{name: "both know each other", knownThere: []cluster.Node{server, client}, knownHere: []cluster.Node{
			server, client,
		}},
		{name: "the keys are not known yet", knownThere: []cluster.Node{
			server, client.WithKey(cluster.NodeKey{}),
		}, knownHere: []cluster.Node{server.WithKey(cluster.NodeKey{}), client}},
		{name: "the client was removed", knownThere: []cluster.Node{server}, knownHere: []cluster.Node{
			server, client,
		}, want: link.NotAMember},
		{name: "the client has another key", knownThere: []cluster.Node{
			server, withOtherKey,
		}, knownHere: []cluster.Node{server, client}, want: link.NotAMember},
		{name: "the client is an old incarnation", knownThere: []cluster.Node{server, other}, knownHere: []cluster.Node{
			server, client,
		}, want: link.NotAMember},
		{name: "the server was removed", knownThere: []cluster.Node{server, client}, knownHere: []cluster.Node{
			client,
		}, want: link.NotAMember},
		{name: "the server has another key", knownThere: []cluster.Node{server, client}, knownHere: []cluster.Node{
			server.WithKey(other.Key()), client,
		}, want: link.NotAMember},
	} {
		t.Run(c.name, func(t *testing.T) {
			there, here := ring(t, "server", 7, key(1)), ring(t, "client", 9, key(1))
			follow(t, c.knownThere, there)
			follow(t, c.knownHere, here)
			s := serve(t, link.ServerOptions{Keyring: there})
			conn, err := (&link.Dialer{Keyring: here}).Dial(t.Context(), s.address, server.ID(), link.Raft)
			wantReason(t, err, c.want)
			if err == nil {
				_ = conn.Close()
			}
		})
	}
}

func TestRemovedNodeLosesItsLinks(t *testing.T) {
	server, client := ring(t, "server", 7, key(1)), ring(t, "client", 9, key(1))
	s := serve(t, link.ServerOptions{Keyring: server})
	c, err := dial(t, &link.Dialer{Keyring: client}, s, "server")
	if err != nil {
		t.Fatal(err)
	}
	served := <-s.conns
	if revoked := server.Revoke(); len(revoked) != 0 {
		t.Fatalf("revoked %v, which are members", revoked)
	}
	follow(t, []cluster.Node{server.Self()}, server)
	if revoked := server.Revoke(); len(revoked) != 1 || revoked[0] != client.Self().ID() {
		t.Errorf("revoked %v, want client", revoked)
	}
	if _, err := served.Read(make([]byte, 1)); !errors.Is(err, net.ErrClosed) {
		t.Errorf("the accepted link: %v, want it closed", err)
	}
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("the dialed link: %v, want its end", err)
	}
	follow(t, []cluster.Node{client.Self()}, client)
	if revoked := client.Revoke(); len(revoked) != 1 {
		t.Errorf("the other end revoked %v, want server", revoked)
	}
}

// TestOnlyMembersCanReportRemoval uses a latest cluster state that lacks the client.
func TestOnlyMembersCanReportRemoval(t *testing.T) {
	server, client := ring(t, "server", 7, key(1)), ring(t, "client", 9, key(1))
	follow(t, []cluster.Node{server.Self()}, server)
	s := serve(t, link.ServerOptions{Keyring: server, Refresh: func(context.Context) error { return nil }})
	for _, c := range []struct {
		name  string
		known cluster.Node
		want  link.Reason
	}{
		{"a member", server.Self(), link.Removed},
		{"an impostor", server.Self().WithKey(client.Self().Key()), link.NotAMember},
	} {
		follow(t, []cluster.Node{c.known, client.Self()}, client)
		_, err := (&link.Dialer{Keyring: client}).Dial(t.Context(), s.address, server.Self().ID(), link.Raft)
		if link.ReasonOf(err) != c.want {
			t.Errorf("%s: %v, want %s", c.name, err, c.want)
		}
	}
}

func TestRecentlyJoinedNodeIsAccepted(t *testing.T) {
	server, client := ring(t, "server", 7, key(1)), ring(t, "client", 9, key(1))
	formCluster(t, server, client)
	follow(t, []cluster.Node{server.Self()}, server)
	s := serve(t, link.ServerOptions{Keyring: server, Refresh: func(context.Context) error {
		formCluster(t, server, client)
		return nil
	}})
	c, err := (&link.Dialer{Keyring: client}).Dial(t.Context(), s.address, server.Self().ID(), link.Raft)
	if err != nil {
		t.Fatal(err)
	}
	_ = c.Close()
}

// TestStartingNodeRejectsLinks checks that no request can be sent to a node that would not respond to it.
func TestStartingNodeRejectsLinks(t *testing.T) {
	var isStarting atomic.Bool
	isStarting.Store(true)
	s := serve(t, link.ServerOptions{Keyring: ring(t, "server", 7, key(1)), IsStarting: isStarting.Load})
	dialer := &link.Dialer{Keyring: ring(t, "client", 9, key(1))}
	_, err := dial(t, dialer, s, "server")
	wantReason(t, err, link.Starting)
	isStarting.Store(false)
	if _, err := dial(t, dialer, s, "server"); err != nil {
		t.Errorf("after the start: %v", err)
	}
}
