package postgres

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"io"
	"maps"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/admit"
	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
	"github.com/raftmetrics/raftmetrics/ports/panics"
)

const (
	messageBytesMax = 256 << 10
	bufferBytes     = 32 << 10
	idleMax         = time.Hour
	// idleWithPortalMax replaces idleMax while a session has a portal, which may hold spooled rows.
	idleWithPortalMax = 5 * time.Minute
	// writeGrace is how long a client has to read why its statement or session has ended.
	writeGrace = 5 * time.Second
)

// Transaction states, as ReadyForQuery reports them. A transaction has nothing to undo, so an error does not abort it.
const (
	noTransaction = 'I'
	inTransaction = 'T'
)

// session is one connection. Other goroutines use only its first group of fields.
type session struct {
	key             pgproto3.BackendKeyData
	end             context.CancelCauseFunc
	cancelStatement atomic.Pointer[context.CancelFunc]
	idleSince       atomic.Pointer[time.Time] // nil while it handles a message

	server *Server
	ports  *Ports
	conn   net.Conn
	reader *bufio.Reader // below in
	in     *pgproto3.Backend
	out    *bufio.Writer
	types  *pgtype.Map
	token  string
	caller access.Caller
	ticket *admit.Ticket // of the message that is being parsed

	settings, initial    map[string]string // now and after login
	onCommit, onRollback map[string]string // the settings after the transaction
	reported             map[string]string // the settings as the client knows them
	zone                 *time.Location    // of the last result

	transaction byte
	statements  map[string]*prepared
	portals     map[string]*portal
	heldBytes   int64
	undescribed *portal // awaits its response to Describe
	failed      bool    // messages are skipped until Sync
}

// serve runs a session and closes its connection.
func (s *Server) serve(ctx context.Context, conn net.Conn) {
	ctx, end := context.WithCancelCause(ctx)
	var key [8]byte
	rand.Read(key[:])
	c := &session{
		key: pgproto3.BackendKeyData{ProcessID: binary.BigEndian.Uint32(key[:]) >> 1, SecretKey: key[4:]},
		end: end, server: s, types: pgtype.NewMap(), settings: maps.Clone(defaultSettings), initial: defaultSettings,
		transaction: noTransaction, statements: map[string]*prepared{}, portals: map[string]*portal{},
		reported: map[string]string{}, zone: time.UTC,
	}
	c.idleSince.Store(new(time.Now()))
	c.attach(conn)

	finished := make(chan struct{})
	var closer sync.WaitGroup
	closer.Go(func() {
		<-ctx.Done()
		_ = conn.SetReadDeadline(time.Now())
		select {
		case <-finished:
		case <-time.After(writeGrace):
		}
		_ = conn.Close()
	})
	end(panics.Catch(func() error { return c.converse(ctx) }))
	c.release(c.heldBytes)
	c.reportEnd(context.Cause(ctx))
	s.remove(c)
	close(finished)
	closer.Wait()
}

func (c *session) attach(conn net.Conn) {
	c.conn = conn
	c.reader = bufio.NewReader(conn)
	c.in = pgproto3.NewBackend(c.reader, nil)
	c.out = bufio.NewWriterSize(conn, bufferBytes)
}

// converse handles messages, and returns why the session ends.
func (c *session) converse(ctx context.Context) error {
	if err := c.login(ctx); err != nil {
		return err
	}
	for {
		message, err := c.receive(ctx)
		if err != nil {
			return err
		}
		switch message.(type) {
		case *pgproto3.Terminate:
			return io.EOF
		case *pgproto3.CopyData, *pgproto3.CopyDone, *pgproto3.CopyFail: // may follow a rejected COPY
			continue
		}
		if !c.failed {
			err = c.handleAdmitted(ctx, message)
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err != nil {
			c.failed = true
			c.send(responseTo(err, "ERROR"))
			c.flush()
		}
		if _, is := message.(*pgproto3.Sync); is {
			c.failed = false
			c.ready()
		}
	}
}

func (c *session) receive(ctx context.Context) (pgproto3.FrontendMessage, error) {
	wait := idleMax
	if len(c.portals) > 0 {
		wait = idleWithPortalMax
	}
	_ = c.conn.SetReadDeadline(time.Now().Add(wait))
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	c.idleSince.Store(new(time.Now()))
	message, err := c.in.Receive()
	c.idleSince.Store(nil)
	if err != nil {
		return nil, receiveError(err)
	}
	c.extendWrites()
	return message, nil
}

func (c *session) extendWrites() {
	_ = c.conn.SetWriteDeadline(time.Now().Add(c.server.config.QueryTimeout + writeGrace))
}

func receiveError(err error) error {
	if e, is := errors.AsType[*pgproto3.ExceededMaxBodyLenErr](err); is {
		return failure(programLimitExceeded, "a message has more than %d bytes", e.MaxExpectedBodyLen)
	}
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return errIdle
	case isDisconnect(err):
		return err
	}
	return failure(protocolViolation, "this port speaks PostgreSQL's protocol: %v", err)
}

func isDisconnect(err error) bool {
	_, isNetwork := errors.AsType[*net.OpError](err)
	return isNetwork || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// reportEnd tells the client and the log why the session ends.
func (c *session) reportEnd(cause error) {
	if isDisconnect(cause) {
		return
	}
	response := responseTo(cause, "FATAL")
	c.logEnd(response.Code, cause)
	c.extendWrites()
	c.send(response)
	c.flush()
}

// query runs the statements of a simple query up to the first error.
func (c *session) query(ctx context.Context, sql string) {
	c.closeStatement("")
	c.closePortal("")
	for s := range split(sql) {
		p := &portal{statement: s}
		if s.returnsRows() {
			c.undescribed = p
		}
		err := c.execute(ctx, p, 0)
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			response := responseTo(err, "ERROR")
			if response.Position > 0 {
				response.Position += int32(utf8.RuneCountInString(sql[:s.start]))
			}
			c.send(response)
			break
		}
	}
	c.ready()
}

func (c *session) ready() {
	if c.transaction == noTransaction {
		c.closePortals()
		maps.Copy(c.settings, c.onCommit)
	}
	for _, name := range []string{pgsql.TimeZone, "application_name"} { // poolers track these
		if value, known := c.reported[name]; !known || value != c.settings[name] {
			c.reported[name] = c.settings[name]
			c.send(&pgproto3.ParameterStatus{Name: name, Value: c.settings[name]})
		}
	}
	c.idleSince.Store(new(time.Now()))
	c.send(&pgproto3.ReadyForQuery{TxStatus: c.transaction})
	c.flush()
}

func (c *session) warn(message string) {
	c.send(&pgproto3.NoticeResponse{
		Severity: "WARNING", SeverityUnlocalized: "WARNING", Code: warning, Message: withoutNulls(message),
	})
}

// send buffers a message. Like write and flush, it ends the session if it fails.
func (c *session) send(message pgproto3.BackendMessage) {
	encoded, err := message.Encode(c.out.AvailableBuffer())
	if err != nil {
		c.end(err)
	}
	c.write(encoded)
}

func (c *session) write(encoded []byte) {
	c.endParsing()
	if _, err := c.out.Write(encoded); err != nil {
		c.end(io.EOF)
	}
}

func (c *session) flush() {
	c.endParsing()
	if err := c.out.Flush(); err != nil {
		c.end(io.EOF)
	}
}
