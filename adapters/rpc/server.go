// Package rpc implements the calls between the nodes of a cluster: protobuf over HTTP/2, on the authenticated
// connections of package link. worker.proto lists the calls.
//
// The client side is Peers, which has a Client for each other node and implements the ports that reach other nodes.
// Shard proposals are too frequent for HTTP/2 and go through package stream. A Recruiter calls nodes that are not
// members yet. The server side is a Server: run it, and pass it connections with Accept.
//
// Messages are encoded and decoded in codec.go, details.go and report.go, and errors in fault.go. DESIGN.md explains
// the design.
package rpc

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log" //nolint:depguard // net/http takes its error log in no other form
	"net"
	"net/http"
	"time"

	"connectrpc.com/connect/v2"
	"connectrpc.com/connect/v2/connecthttp"
	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/admit"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/workerpb"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Limits of calls. HTTP/2 pings detect a stopped node within PeerSilenceMax.
const (
	PeerSilenceMax = pingAfter + pingMax

	// pingAfter exceeds the second between two reports to the meta group's leader, whose connections need no pings.
	pingAfter = 1100 * time.Millisecond
	pingMax   = 1400 * time.Millisecond
	// frameBytesMax bounds a frame of HTTP/2. Only a whole frame shows that the peer runs, and a ping waits behind it.
	frameBytesMax = 64 << 10
	// callMax is the timeout of a call that arrives without a deadline.
	callMax = 30 * time.Second
	// requestBytesMax bounds a request. The largest ones carry a command.
	requestBytesMax = 48 << 20
	// responseBytesMax bounds a response. The largest ones carry a table of aggregate.CellsMax cells.
	responseBytesMax = 128 << 20
	// streamsMax bounds the calls that one connection has in flight at the server.
	streamsMax = 512
	// stopMax bounds the wait for calls in flight when a server stops.
	stopMax = 3 * time.Second
)

func http2Config() *http.HTTP2Config {
	return &http.HTTP2Config{
		MaxConcurrentStreams: streamsMax, SendPingTimeout: pingAfter, PingTimeout: pingMax,
		WriteByteTimeout:              PeerSilenceMax,
		MaxReadFrameSize:              frameBytesMax,
		MaxReceiveBufferPerConnection: 4<<20 - 1, MaxReceiveBufferPerStream: 4<<20 - 1,
	}
}

func unencryptedHTTP2() *http.Protocols {
	p := &http.Protocols{}
	p.SetUnencryptedHTTP2(true)
	return p
}

// Server serves the calls of other nodes.
type Server struct {
	local    outbound.Node // this node
	gate     *admit.Gate
	logger   zerolog.Logger
	listener *link.Listener
	http     *http.Server
}

var _ workerpb.WorkerHandler = (*Server)(nil)

// peerKey is the context key of the calling node.
type peerKey struct{}

// NewServer returns a server that passes calls to local, this node. gate admits the reads of clients, and may be nil.
// Run starts the server.
func NewServer(local outbound.Node, gate *admit.Gate, logger zerolog.Logger) *Server {
	s := &Server{local: local, gate: gate, logger: logger, listener: link.NewListener()}
	calls := connect.NewServer(s.recovering)
	workerpb.RegisterWorkerHandler(calls, s)
	mux := http.NewServeMux()
	connecthttp.Mount(mux, calls,
		connecthttp.WithReadMaxBytes(requestBytesMax), connecthttp.WithSendMaxBytes(responseBytesMax),
		connecthttp.WithCompressors())
	s.http = &http.Server{
		Handler: receiveWorkload(mux), Protocols: unencryptedHTTP2(), HTTP2: http2Config(),
		ReadHeaderTimeout: PeerSilenceMax, ErrorLog: log.New(serverLog{logger}, "", 0),
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			if c, ok := c.(*link.Conn); ok {
				ctx = context.WithValue(ctx, peerKey{}, c.Peer())
			}
			return ctx
		},
	}
	return s
}

// Accept is the link acceptor for link.RPC.
func (s *Server) Accept(ctx context.Context, conn *link.Conn) { s.listener.Serve(ctx, conn) }

// Run serves until ctx is done. It then gives the calls in flight stopMax to finish, and returns after the last one.
func (s *Server) Run(ctx context.Context) error {
	ended := make(chan error, 1)
	go func() { ended <- s.http.Serve(s.listener) }()
	select {
	case err := <-ended:
		return fmt.Errorf("serve calls of nodes: %w", err)
	case <-ctx.Done():
	}
	stopping, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopMax)
	defer cancel()
	if err := s.http.Shutdown(stopping); err != nil {
		_ = s.http.Close() // aborts the calls still in flight
	}
	if err := <-ended; !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve calls of nodes: %w", err)
	}
	return nil
}

var errPanic = errors.New("panic")

// recovering is the connect.ServerInterceptor that turns a handler's panic into a fault.
func (s *Server) recovering(next connect.ServerFunc) connect.ServerFunc {
	return func(ctx context.Context, spec connect.Spec, stream connect.ServerStream) (err error) {
		defer func() {
			if what := recover(); what != nil {
				s.logger.Error().Str("procedure", spec.Procedure).Any("panic", what).Stack().
					Msg("a call from another node panicked; this is a bug")
				err = encodeFault(errPanic)
			}
		}()
		return next(ctx, spec, stream)
	}
}

// serverLog receives the log of net/http, which mostly reports broken connections.
type serverLog struct{ to zerolog.Logger }

// Write implements io.Writer.
func (l serverLog) Write(line []byte) (int, error) {
	l.to.Debug().Str("error", string(bytes.TrimSpace(line))).Msg("a connection of another node broke")
	return len(line), nil
}

// withDefaultTimeout adds a deadline to a call that arrived without one.
func withDefaultTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, callMax)
}
