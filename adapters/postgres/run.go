package postgres

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"net/url"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/sqlrows"
	"github.com/raftmetrics/raftmetrics/domain/query/running"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/panics"
)

// route names this port in the list of running queries and in the log.
const route = "postgres"

// run passes the result of a statement that returns rows to a receiver, or with the format Schema its description.
func (c *session) run(
	ctx context.Context, s *prepared, values []statement.Parameter, format statement.Format, to sqlrows.Receiver,
) error {
	if err := s.checkSupported(); err != nil {
		return err
	}
	if s.keyword == "show" {
		if name := settingName(s.words()); !strings.HasSuffix(name, "tables") {
			return c.show(name, format, to)
		}
	}
	sql, err := statement.New(s.text, format)
	if err != nil {
		return err
	}
	sql, err = sql.With(statement.Options{
		Dialect: statement.PostgreSQL, Parameters: values, Caller: c.caller.Key(),
		Session: statement.Session{ID: c.key.ProcessID, Settings: c.allSettings()},
	})
	if err != nil {
		return err
	}
	text := "statement=" + url.QueryEscape(s.text[:min(len(s.text), running.TextBytesMax)])
	q := running.Query{
		ID: rand.Text(), Route: route, Caller: c.caller.Name(),
		Text: strings.Clone(text[:min(len(text), running.TextBytesMax)]),
	}
	began := time.Now()
	q.SamplesRead, err = c.submit(ctx, q, sql, sqlrows.NewDecoder(to))
	q.Took = time.Since(began)
	c.logStatement(q, err)
	return err
}

// submit runs a statement within the limits and permissions of the token.
func (c *session) submit(
	ctx context.Context, q running.Query, sql statement.Statement, to *sqlrows.Decoder,
) (samplesRead int64, err error) {
	c.endParsing()
	leave, err := c.caller.Enter()
	if err != nil {
		return 0, err
	}
	defer leave()
	ctx, cancel := context.WithCancel(inbound.WithPermission(ctx, c.caller.Permission()))
	defer cancel()
	c.cancelStatement.Store(&cancel)
	ctx, done := c.ports.Running.Watch(ctx, c.timeout(), q)
	defer func() { err = done(samplesRead, err) }()
	defer c.watchClient(ctx)()

	var warnings atomic.Pointer[[]string]
	request := inbound.StatementRequest{Statement: sql, Warn: func(all []string) { warnings.Store(&all) }}
	samplesRead, err = c.ports.Statements.RunStatement(ctx, request, recovering{to})
	if err != nil {
		return samplesRead, err
	}
	if all := warnings.Load(); all != nil && sql.Format() == statement.Rows {
		for _, message := range *all {
			c.warn(message)
		}
	}
	return samplesRead, to.Close()
}

// recovering turns a writer's panics into errors, because results are written on a goroutine that recovers none.
type recovering struct{ to io.Writer }

func (r recovering) Write(b []byte) (n int, err error) {
	err = panics.Catch(func() error {
		n, err = r.to.Write(b)
		return err
	})
	return n, err
}

// watchClient keeps a client that has gone, or does not read, from holding a statement slot. Until stop is called, it
// ends the session when the client disconnects, and bounds blocked writes when ctx ends.
func (c *session) watchClient(ctx context.Context) (stop func()) {
	_ = c.conn.SetDeadline(time.Time{}) // ctx has one
	ctx, cancel := context.WithCancel(ctx)
	var watchers sync.WaitGroup
	watchers.Go(func() {
		_, err := c.reader.Peek(c.reader.Size()) // past further messages, such as Sync or Terminate
		if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			c.end(io.EOF)
		}
	})
	watchers.Go(func() {
		<-ctx.Done()
		_ = c.conn.SetReadDeadline(time.Now())
		_ = c.conn.SetWriteDeadline(time.Now().Add(writeGrace))
	})
	return func() {
		cancel()
		watchers.Wait()
		c.extendWrites()
	}
}
