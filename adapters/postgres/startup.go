package postgres

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
)

// loginTimeout bounds the time from connecting to the password.
const loginTimeout = 30 * time.Second

var (
	errNeedsTLS = failure(invalidAuthorization, "the token must not be sent unencrypted; connect with "+
		"sslmode=verify-full to a node that has TLS_CERT_FILE, or set POSTGRES_PLAINTEXT=true on the node")
	errNeedsCertificate = failure(invalidAuthorization, "this node requires TLS with a client certificate")
)

// login runs the protocol up to the first ReadyForQuery.
func (c *session) login(ctx context.Context) error {
	_ = c.conn.SetDeadline(time.Now().Add(loginTimeout))
	if err := c.server.admit(c, connected); err != nil {
		return err
	}
	startup, err := c.negotiate(ctx)
	if err != nil {
		return err
	}
	if err := c.checkEncryption(); err != nil {
		return err
	}
	c.ports = c.server.ports.Load()
	if c.ports == nil {
		return errStarting
	}
	c.declineExtensions(startup)
	if err := c.readToken(); err != nil {
		return err
	}
	if err := c.authorize(); err != nil {
		return err
	}
	c.idleSince.Store(nil)
	if err := c.server.admit(c, loggedIn); err != nil {
		return err
	}
	c.in.SetMaxBodyLen(messageBytesMax)
	c.send(&pgproto3.AuthenticationOk{})
	for _, s := range pgsql.Settings {
		if s.Reported {
			c.send(&pgproto3.ParameterStatus{Name: s.Name, Value: s.Value})
		}
	}
	if err := c.applyStartup(startup.Parameters); err != nil {
		return err
	}
	c.initial = c.settings
	c.restore(c.initial)
	c.send(&c.key)
	c.ready()
	return nil
}

// negotiate returns the startup message, after switching to TLS if the client requests that.
func (c *session) negotiate(ctx context.Context) (*pgproto3.StartupMessage, error) {
	for {
		message, err := c.in.ReceiveStartupMessage()
		if err != nil {
			return nil, receiveError(err)
		}
		switch m := message.(type) {
		case *pgproto3.StartupMessage:
			return m, nil
		case *pgproto3.CancelRequest:
			c.server.cancel(m)
			return nil, io.EOF
		}
		if _, is := message.(*pgproto3.SSLRequest); is && c.server.config.Certificate != nil && !c.isEncrypted() {
			err = c.startTLS(ctx)
		} else {
			_, err = c.conn.Write([]byte{'N'})
		}
		if err != nil {
			return nil, err
		}
	}
}

func (c *session) startTLS(ctx context.Context) error {
	if _, err := c.conn.Write([]byte{'S'}); err != nil {
		return err
	}
	config := c.server.config.Certificate.Config()
	config.NextProtos = []string{"postgresql"}
	encrypted := tls.Server(c.conn, config)
	c.attach(encrypted) // drops unencrypted bytes that followed the request, which anybody could have inserted
	if err := encrypted.HandshakeContext(ctx); err != nil {
		return failure(protocolViolation, "tls handshake: %v", err)
	}
	return nil
}

func (c *session) isEncrypted() bool {
	_, is := c.conn.(*tls.Conn)
	return is
}

// checkEncryption returns an error if the client must not be asked for its token.
func (c *session) checkEncryption() error {
	config := c.server.config
	remote, isTCP := c.conn.RemoteAddr().(*net.TCPAddr)
	switch {
	case c.isEncrypted():
		return nil
	case config.Certificate != nil && config.Certificate.Config().ClientAuth != tls.NoClientCert:
		return errNeedsCertificate
	case config.Plaintext, isTCP && remote.IP.IsLoopback():
		return nil
	}
	return errNeedsTLS
}

// declineExtensions tells a client that requests more that the protocol is version 3.0.
func (c *session) declineExtensions(startup *pgproto3.StartupMessage) {
	var extensions []string
	for name := range startup.Parameters {
		if strings.HasPrefix(name, "_pq_.") {
			extensions = append(extensions, name)
		}
	}
	if startup.ProtocolVersion != pgproto3.ProtocolVersion30 || len(extensions) > 0 {
		c.send(&pgproto3.NegotiateProtocolVersion{
			NewestMinorProtocol: pgproto3.ProtocolVersion30, UnrecognizedOptions: extensions,
		})
	}
}

func (c *session) readToken() error {
	c.send(&pgproto3.AuthenticationCleartextPassword{})
	c.flush()
	c.in.SetMaxBodyLen(access.TokenBytesMax + 1)
	message, err := c.in.Receive()
	if err != nil {
		return receiveError(err)
	}
	password, is := message.(*pgproto3.PasswordMessage)
	if !is {
		return failure(protocolViolation, "expected the token as password")
	}
	c.token = password.Password
	return nil
}

// authorize looks the token up, which may have changed since the last statement. If it may no longer read, the session
// ends.
func (c *session) authorize() error {
	caller, valid := c.server.config.Tokens.Find(c.token, c.ports.Now)
	c.caller = caller
	err := caller.Require(access.Read)
	switch {
	case !valid && caller.Name() != "":
		err = failure(invalidPassword, "the token of %s has expired; request a new one", caller.Name())
	case !valid:
		err = failure(invalidPassword, "the password is not a valid token")
	}
	if err != nil {
		c.end(err)
		return err
	}
	caller.RecordUse()
	return nil
}
