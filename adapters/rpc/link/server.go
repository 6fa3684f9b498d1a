package link

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// ServerOptions configure a Server.
type ServerOptions struct {
	Keyring *Keyring
	Log     zerolog.Logger
	// Acceptors receive the authenticated connections, by purpose. An acceptor uses its connection until it returns,
	// which it must do soon after ctx is done. The server then closes the connection.
	Acceptors map[Purpose]func(ctx context.Context, conn *Conn)
	// Adoption, if not nil, allows a node without a cluster to be adopted.
	Adoption *AdoptionOptions
	// Refresh, if not nil, fetches the latest member list. It is called before rejecting an unlisted node that holds
	// the cluster key, because the node may have just joined.
	Refresh func(context.Context) error
	// IsStarting, if not nil, reports that the acceptors cannot serve yet. Links are then rejected in the handshake, so
	// that the other end knows that none of its requests has arrived.
	IsStarting func() bool
}

// Server accepts links. Mount it as the http.Handler of Path, outside of any middleware that limits or buffers
// requests. Close it after the HTTP server has stopped listening.
type Server struct {
	options    ServerOptions
	log        zerolog.Logger // sampled, because anyone can cause rejections
	handshakes handshakes
	adopting   sync.Mutex // one adoption at a time

	ctx    context.Context //nolint:containedctx // the lifetime of connections that outlive their request
	cancel context.CancelFunc
	done   sync.WaitGroup
	mu     struct {
		sync.Mutex
		closed bool
		conns  map[net.Conn]struct{}
		peers  map[cluster.NodeID]int // connections per node
	}
}

// NewServer returns a server without connections.
func NewServer(options ServerOptions) *Server {
	s := &Server{
		options: options,
		log:     options.Log.Sample(&zerolog.BurstSampler{Burst: 20, Period: 10 * time.Second}),
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.mu.conns = map[net.Conn]struct{}{}
	s.mu.peers = map[cluster.NodeID]int{}
	return s
}

// Close closes every connection and waits until the acceptors have returned.
func (s *Server) Close() error {
	s.mu.Lock()
	s.mu.closed = true
	for c := range s.mu.conns {
		_ = c.Close() // its acceptor sees the closed connection
	}
	s.mu.Unlock()
	s.cancel()
	s.done.Wait()
	return nil
}

// ServeHTTP upgrades a request to a link and returns when the link has ended.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet || !strings.EqualFold(r.Header.Get("Upgrade"), Protocol) {
		w.Header().Set("Upgrade", Protocol)
		rejectHTTP(w, http.StatusUpgradeRequired,
			Reject(Malformed, "this path is for other nodes of the cluster, which must run the same release"))
		return
	}
	raw, err := s.hijack(w)
	if err != nil {
		s.log.Warn().Err(err).Str("remote", r.RemoteAddr).Msg("cannot upgrade a node's connection")
		return
	}
	defer s.untrack(raw)
	s.handshakes.begin(raw)
	defer s.handshakes.end(raw)
	s.serve(raw) //nolint:contextcheck // the connection outlives its request
}

// hijack takes over the connection from the HTTP server, sets the handshake deadline and responds to the upgrade.
func (s *Server) hijack(w http.ResponseWriter) (net.Conn, error) {
	raw, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		rejectHTTP(w, http.StatusInternalServerError,
			Reject(Malformed, "this connection cannot be upgraded; use HTTP/1.1"))
		return nil, fmt.Errorf("hijack: %w", err)
	}
	if err := errors.Join(raw.SetDeadline(time.Now().Add(HandshakeMax)), s.track(raw)); err != nil {
		_ = raw.Close() // never used
		return nil, err
	}
	if buffered.Reader.Buffered() > 0 {
		s.untrack(raw)
		return nil, Reject(Malformed, "the other end sent data before the upgrade was complete")
	}
	configureSocket(raw)
	const switching = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: " + Protocol + "\r\n\r\n"
	if _, err := raw.Write([]byte(switching)); err != nil {
		s.untrack(raw)
		return nil, fmt.Errorf("respond to upgrade: %w", err)
	}
	return raw, nil
}

// serve encrypts the connection, runs the handshake and passes the connection to its acceptor.
func (s *Server) serve(raw net.Conn) {
	own := s.options.Keyring.Self().Key()
	x, err := secure(s.ctx, tls.Server(raw, s.options.Keyring.channelConfig()))
	if err != nil {
		s.log.WithLevel(levelOf(err)).Err(err).Stringer("remote", raw.RemoteAddr()).Msg("rejected a node's connection")
		return
	}
	x.own = own
	x.process = s.options.Keyring.process
	peer, err := s.handshake(x)
	if err != nil {
		x.reject(err)
		s.log.WithLevel(levelOf(err)).Err(err).Stringer("remote", raw.RemoteAddr()).Stringer("peer", peer.Node.ID()).
			Str("reason", string(ReasonOf(err))).Msg("rejected a node's connection")
		return
	}
	if peer.Purpose == adoption {
		return
	}
	defer s.removePeerConn(peer)
	if err := raw.SetDeadline(time.Time{}); err != nil {
		return
	}
	s.handshakes.end(raw)
	if peer.pads {
		// The client must time out first, and reports it: to it, a closed connection says nothing about the path.
		_ = exchangePadding(x.Conn, PaddingMax+HandshakeMax)
		return
	}
	s.options.Acceptors[peer.Purpose](s.ctx, newConn(x.Conn, raw, s.options.Keyring, peer))
}

// levelOf returns the level at which a failed handshake is logged.
func levelOf(err error) zerolog.Level {
	switch {
	case errors.Is(err, io.EOF): // The client has hung up, as it does when it no longer needs a check of the path.
		return zerolog.DebugLevel
	case ReasonOf(err) == Starting:
		return zerolog.DebugLevel
	case ReasonOf(err) == NotAdopted: // expected while a cluster is being founded
		return zerolog.InfoLevel
	}
	return zerolog.WarnLevel
}

func (s *Server) handshake(x *exchange) (Peer, error) {
	self, member := s.options.Keyring.read()
	var h hello
	if err := readMessage(x, greeting, &h); err != nil {
		return Peer{}, err
	}
	switch {
	case h.Version != Version:
		return Peer{}, Reject(WrongVersion,
			"this node uses version %d of the link, the other %d; run the same release on both", Version, h.Version)
	case h.Purpose == adoption:
		return s.adopt(x, h)
	case s.options.Acceptors[h.Purpose] == nil:
		return Peer{}, Reject(NotServed, "this node does not serve connections of that purpose")
	case member == nil:
		return Peer{}, Reject(NotAdopted, "this node belongs to no cluster yet")
	case h.ClusterID != member.clusterID:
		return Peer{}, Reject(WrongCluster, "this node belongs to another cluster than %.*q",
			clusterIDBytesMax, h.ClusterID)
	}
	counted := false
	peer, err := x.accept(h, self, member, func(p Peer) error {
		err := s.admit(p.Node)
		if err == nil {
			host, _, _ := net.SplitHostPort(x.RemoteAddr().String()) // only for a message
			err = s.options.Keyring.admitCaller(p, host)
		}
		if err == nil && s.options.IsStarting != nil && s.options.IsStarting() {
			err = Reject(Starting, "node %s is starting", self.ID())
		}
		if err == nil {
			err = s.addPeerConn(p)
		}
		counted = err == nil
		return err
	})
	if err != nil && counted {
		s.removePeerConn(peer)
	}
	return peer, err
}

// admit returns nil for a member of the cluster.
func (s *Server) admit(node cluster.Node) error {
	err := s.options.Keyring.admit(node)
	if ReasonOf(err) != NotAMember || s.options.Refresh == nil {
		return err
	}
	ctx, cancel := context.WithTimeout(s.ctx, HandshakeMax/2)
	defer cancel()
	if s.options.Refresh(ctx) != nil {
		return err
	}
	if _, listed := s.options.Keyring.member(node.ID()); !listed {
		return Reject(Removed, "the cluster has no node %s; empty its DATA_DIR to let it join again", node.ID())
	}
	return s.options.Keyring.admit(node)
}

// addPeerConn counts a peer's connection, or rejects it if the peer has too many.
func (s *Server) addPeerConn(p Peer) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.peers[p.Node.ID()] >= ConnsPerNodeMax {
		return Reject(Busy, "node %s has %d connections open here, the most allowed", p.Node.ID(), ConnsPerNodeMax)
	}
	s.mu.peers[p.Node.ID()]++
	return nil
}

func (s *Server) removePeerConn(p Peer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.peers[p.Node.ID()]--
	if s.mu.peers[p.Node.ID()] == 0 {
		delete(s.mu.peers, p.Node.ID())
	}
}

// track registers raw, so that Close closes it.
func (s *Server) track(raw net.Conn) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.closed {
		return Reject(Stopping, "this node is shutting down")
	}
	s.mu.conns[raw] = struct{}{}
	s.done.Add(1)
	return nil
}

func (s *Server) untrack(raw net.Conn) {
	_ = raw.Close() // usually closed already
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.mu.conns, raw)
	s.done.Done()
}
