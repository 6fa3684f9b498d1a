package postgres

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/format/sqlrows"
	"github.com/raftmetrics/raftmetrics/adapters/system"
	"github.com/raftmetrics/raftmetrics/application/query/running"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const token = "token-of-ada"

// rig is a server whose statements are "rows N", which counts from 1, "changing", whose column has a new name each
// time, and "hang", which runs until it is canceled.
type rig struct {
	inbound.Statements
	t             *testing.T
	server        *Server
	address       string
	journal       *running.Journal
	stop          func()
	hangs, ended  chan struct{}
	runs, account atomic.Int64
	remote        atomic.Bool // connections seem to come from another machine
}

func newRig(t *testing.T, changes ...func(*Config)) *rig {
	t.Helper()
	r := &rig{t: t, hangs: make(chan struct{}, 9), ended: make(chan struct{}, 9)}
	config := Config{
		Tokens: access.NewTokens(), ConnectionsMax: ConnectionsMax, QueryTimeout: time.Hour, MemoryBytesMax: 1 << 20,
		Account: r, Logger: zerolog.New(t.Output()).Level(zerolog.WarnLevel),
	}
	for _, change := range changes {
		change(&config)
	}
	r.server = New(config)
	r.setTokens("ada read " + token)
	r.journal = running.NewJournal("n1", system.NewClock())
	r.server.SetPorts(Ports{Statements: r, Running: running.NewAdmin(r.journal, nil, nil), Now: time.Now})
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	r.address = listener.Addr().String()
	ctx, stop := context.WithCancel(t.Context())
	r.stop = stop
	served := make(chan error)
	go func() { served <- r.server.Serve(ctx, rigListener{listener, r}) }()
	t.Cleanup(func() {
		must(t, <-served)
		if held := r.account.Load(); held != 0 {
			t.Errorf("ended sessions hold %d bytes", held)
		}
	})
	return r
}

type rigListener struct {
	net.Listener
	rig *rig
}

func (l rigListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if l.rig.remote.Load() {
		conn = remoteConn{conn}
	}
	return conn, err
}

type remoteConn struct{ net.Conn }

func (remoteConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1)} }

func (r *rig) setTokens(file string) { must(r.t, r.server.config.Tokens.Replace([]byte(file))) }

func (r *rig) Take(bytes int64) error {
	r.account.Add(bytes)
	return nil
}

func (r *rig) RunStatement(ctx context.Context, req inbound.StatementRequest, to io.Writer) (int64, error) {
	run := r.runs.Add(1)
	name, argument, _ := strings.Cut(strings.TrimSpace(req.Statement.Text()), " ")
	switch name {
	case "hang":
		r.hangs <- struct{}{}
		<-ctx.Done()
		r.ended <- struct{}{}
		return 0, ctx.Err()
	case "changing":
		name = strconv.FormatInt(run, 10)
		req.Warn([]string{"it changes"})
	}
	columns := []statement.Column{{Name: name, Type: statement.Int64}}
	result := sqlrows.AppendDescription(nil, statement.Description{Columns: columns})
	count, _ := strconv.ParseUint(argument, 10, 20)
	for i := uint64(1); i <= count && req.Statement.Format() == statement.Rows; i++ {
		result = sqlrows.AppendRow(result, []sqlrows.Value{binary.LittleEndian.AppendUint64(nil, i)})
	}
	_, err := to.Write(result)
	return 0, err
}

func (r *rig) dial(password, options string, changes ...func(*pgconn.Config)) (client, error) {
	config, err := pgconn.ParseConfig("postgres://u:" + password + "@" + r.address + "/d?" + options)
	must(r.t, err)
	for _, change := range changes {
		change(config)
	}
	conn, err := pgconn.ConnectConfig(r.t.Context(), config)
	if err == nil {
		must(r.t, conn.Conn().SetDeadline(time.Now().Add(2*time.Minute)))
		r.t.Cleanup(func() { _ = conn.Conn().Close() })
	}
	return client{conn, r.t}, err
}

func (r *rig) connect() client {
	r.t.Helper()
	c, err := r.dial(token, "sslmode=disable")
	must(r.t, err)
	return c
}

// expectLogin checks the SQLSTATE of a login, which is "" if it succeeds.
func (r *rig) expectLogin(want, password, options string, changes ...func(*pgconn.Config)) {
	r.t.Helper()
	_, err := r.dial(password, options, changes...)
	if e, is := errors.AsType[*pgconn.PgError](err); (err != nil || want != "") && (!is || e.Code != want) {
		r.t.Errorf("login with %s: %v, want %q", options, err, want)
	}
}

type client struct {
	*pgconn.PgConn
	t *testing.T
}

func (c client) send(messages ...pgproto3.FrontendMessage) {
	for _, m := range messages {
		c.Frontend().Send(m)
	}
	_ = c.Frontend().Flush() // the responses show a failure
}

// responses summarizes the messages up to ReadyForQuery or the end of the connection.
func (c client) responses() string {
	var parts []string
	for {
		message, err := c.Frontend().Receive()
		if err != nil {
			return strings.Join(append(parts, "closed"), " ")
		}
		part := strings.TrimPrefix(fmt.Sprintf("%T", message), "*pgproto3.")
		switch m := message.(type) {
		case *pgproto3.ReadyForQuery:
			return strings.Join(append(parts, string(m.TxStatus)), " ")
		case *pgproto3.ErrorResponse:
			part = m.Code
		case *pgproto3.ParameterStatus:
			part = m.Name + "=" + m.Value
		case *pgproto3.RowDescription:
			part = string(m.Fields[0].Name) + ":"
		case *pgproto3.DataRow:
			part = string(m.Values[0])
		case *pgproto3.CommandComplete:
			part = "(" + string(m.CommandTag) + ")"
		}
		parts = append(parts, strings.TrimSuffix(part, "Complete"))
	}
}

// expect checks the responses to earlier messages, or to these with a Sync.
func (c client) expect(want string, messages ...pgproto3.FrontendMessage) {
	c.t.Helper()
	if len(messages) > 0 {
		c.send(append(messages, &pgproto3.Sync{})...)
	}
	if got := c.responses(); got != want {
		c.t.Errorf("responses=%.300s, want %.300s", got, want)
	}
}

func (c client) query(sql, want string) {
	c.t.Helper()
	c.send(&pgproto3.Query{String: sql})
	c.expect(want)
}

// hang returns a client whose statement is running.
func (r *rig) hang() client {
	c := r.connect()
	c.send(&pgproto3.Query{String: "hang"})
	<-r.hangs
	return c
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
