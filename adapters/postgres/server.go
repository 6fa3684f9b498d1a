// Package postgres serves read-only SQL over PostgreSQL's wire protocol. It turns messages into calls of
// inbound.Statements; the SQL itself is translated in the sandbox, by adapters/sql/pgdialect.
//
// A connection passes through these files:
//
//	server.go, startup.go     connection limits, TLS, login and cancel requests
//	session.go, extended.go   the simple and the extended query protocol
//	commands.go, settings.go  BEGIN, SET, SHOW and the like, which need no sandbox
//	run.go, result.go         all other statements, and their rows
//	parameters.go, values.go  the encodings of values
//
// DESIGN.md has the reasons.
package postgres

import (
	"context"
	"crypto/subtle"
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/admit"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const (
	// ConnectionsMax is the usual value of Config.ConnectionsMax.
	ConnectionsMax = 200
	// acceptPause follows a failed accept, as when the process has run out of files.
	acceptPause = 100 * time.Millisecond
	// rejectionsLoggedMax bounds the log lines about rejected clients in a minute.
	rejectionsLoggedMax = 10
)

// Certificate provides the node's TLS configuration, which may change at any time.
type Certificate interface {
	// Config returns a copy of the current configuration.
	Config() *tls.Config
}

// Config configures a Server.
type Config struct {
	Tokens *access.Tokens
	// Certificate is nil if the node has none.
	Certificate Certificate
	// Plaintext accepts tokens without TLS from other addresses than loopback.
	Plaintext bool
	// ConnectionsMax bounds the sessions, and separately the connections that have not logged in yet.
	ConnectionsMax int
	QueryTimeout   time.Duration
	// MemoryBytesMax bounds the prepared statements, portals and spooled rows of all sessions, which are charged to
	// Account.
	MemoryBytesMax int64
	Account        aggregate.MemoryBudget
	// Gate admits messages before they are parsed. It may be nil.
	Gate   *admit.Gate
	Logger zerolog.Logger
}

// Ports are the use cases.
type Ports struct {
	Statements inbound.Statements
	Running    inbound.Running
	Now        func() time.Time // the cluster time, at which tokens expire
}

// Server serves PostgreSQL clients.
type Server struct {
	config     Config
	ports      atomic.Pointer[Ports]
	slowAfter  atomic.Int64 // nanoseconds
	heldBytes  atomic.Int64 // charged to Config.Account
	rejections zerolog.Logger
	mu         struct {
		sync.Mutex
		sessions map[*session]seat
	}
}

// phase says against which limit a connection counts. Clients without a token thus cannot displace sessions.
type phase bool

const (
	connected phase = false
	loggedIn  phase = true
)

// seat is how a connection is counted.
type seat struct {
	phase phase
	owner string // the name of its token; "" before the login
}

// New returns a server that rejects logins until SetPorts is called.
func New(config Config) *Server {
	s := &Server{config: config}
	s.rejections = config.Logger.Sample(&zerolog.BurstSampler{Burst: rejectionsLoggedMax, Period: time.Minute})
	s.mu.sessions = map[*session]seat{}
	return s
}

// SetPorts connects the use cases. The server may be serving already.
func (s *Server) SetPorts(ports Ports) { s.ports.Store(&ports) }

// SetSlowAfter sets the duration from which statements are logged; 0 logs none.
func (s *Server) SetSlowAfter(d time.Duration) { s.slowAfter.Store(int64(d)) }

// Serve serves listener until ctx is done. Then it closes the listener, cancels the running statements, and returns
// when all sessions have ended.
func (s *Server) Serve(ctx context.Context, listener net.Listener) error {
	var sessions sync.WaitGroup
	defer sessions.Wait()
	serving, stop := context.WithCancelCause(context.WithoutCancel(ctx))
	defer stop(errStopping)
	defer context.AfterFunc(ctx, func() { _ = listener.Close() })()
	for {
		conn, err := listener.Accept()
		switch {
		case err == nil:
			sessions.Go(func() { s.serve(serving, conn) })
		case errors.Is(err, net.ErrClosed):
			return nil
		default:
			s.rejections.Warn().Err(err).Msg("cannot accept a postgres connection")
			time.Sleep(acceptPause)
		}
	}
}

// admit counts a connection in a phase. At the limit it ends an idle one, if one may give way.
func (s *Server) admit(c *session, in phase) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	wanted := seat{phase: in, owner: c.caller.Name()}
	total, counts := 0, map[seat]int{wanted: 1}
	for _, its := range s.mu.sessions {
		if its.phase == in {
			total++
			counts[its]++
		}
	}
	if total >= s.config.ConnectionsMax {
		evicted := s.evictable(wanted, counts)
		if evicted == nil {
			return errTooManyConnections
		}
		evicted.end(errEvicted)
		delete(s.mu.sessions, evicted)
	}
	s.mu.sessions[c] = wanted
	return nil
}

// evictable returns the longest idle connection of the token that has the most, or nil. A token never displaces one
// that has fewer connections. The caller holds s.mu.
func (s *Server) evictable(wanted seat, counts map[seat]int) (found *session) {
	most, oldest := counts[wanted], time.Now()
	for other, its := range s.mu.sessions {
		since := other.idleSince.Load()
		if since != nil && (counts[its] > most || (counts[its] == most && !since.After(oldest))) {
			found, most, oldest = other, counts[its], *since
		}
	}
	return found
}

func (s *Server) remove(c *session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.mu.sessions, c)
}

// cancel cancels the statement of the session whose key a client has presented.
func (s *Server) cancel(request *pgproto3.CancelRequest) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.mu.sessions {
		matches := c.key.ProcessID == request.ProcessID &&
			subtle.ConstantTimeCompare(c.key.SecretKey, request.SecretKey) == 1
		if cancel := c.cancelStatement.Load(); matches && cancel != nil {
			(*cancel)()
		}
	}
}
