package postgres

import (
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/https"
	"github.com/raftmetrics/raftmetrics/tests/support/certs"
)

func TestTokens(t *testing.T) {
	r := newRig(t)
	r.setTokens("ada read " + token + " requests-at-once=1\nbob write token-of-bob\n" +
		"eve read token-of-eve until=2020-01-01")
	r.expectLogin(invalidPassword, "wrong", "")
	r.expectLogin(invalidPassword, "token-of-eve", "")
	r.expectLogin(insufficientPrivilege, "token-of-bob", "")
	c := r.connect()
	r.hang()
	c.query("rows 1", "53000 I")
	r.setTokens("")
	c.query("rows 1", "28P01 closed")
}

func TestStartup(t *testing.T) {
	r := newRig(t)
	var notices []string
	c, err := r.dial(token, "max_protocol_version=3.2&TimeZone=Europe/Rome&options=-c%20statement_timeout%3D7min",
		func(c *pgconn.Config) {
			c.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { notices = append(notices, n.Message) }
		})
	must(t, err)
	if zone := c.ParameterStatus("TimeZone"); zone != "Europe/Rome" || len(notices) != 0 {
		t.Errorf("TimeZone=%s with the notices %q, want that of the login, and none", zone, notices)
	}
	c.query("RESET ALL; SHOW statement_timeout", "(RESET) statement_timeout: 7min (SELECT 1) I")
	c.query("SET TIME ZONE 'UTC'; RESET ALL; SHOW TimeZone", "(SET) (RESET) TimeZone: Europe/Rome (SELECT 1) I")
	r.expectLogin(invalidParameterValue, token, "TimeZone=Mars/Olympus")
	r.server.ports.Store(nil)
	r.expectLogin(cannotConnectNow, token, "")
}

func TestEncryption(t *testing.T) {
	expires := time.Now().Add(time.Hour)
	own, authority := certs.New(t, "node", expires, nil), certs.New(t, "ca", expires, nil)
	files, certificate := https.Files{Certificate: own.Certificate, Key: own.Key}, &https.Certificate{}
	must(t, certificate.Replace(files))
	withCertificate := func(c *Config) { c.Certificate = certificate }
	r := newRig(t, withCertificate)
	r.expectLogin("", token, "sslmode=disable")
	r.remote.Store(true)
	r.expectLogin(invalidAuthorization, token, "sslmode=disable")
	c, err := r.dial(token, "sslmode=require")
	must(t, err)
	for range 2 {
		c.query("rows 1", "rows: 1 (SELECT 1) I")
	}

	r = newRig(t, withCertificate, func(c *Config) { c.Plaintext = true })
	r.remote.Store(true)
	r.expectLogin("", token, "sslmode=disable")
	files.ClientCA = authority.Certificate
	must(t, certificate.Replace(files))
	r.expectLogin(invalidAuthorization, token, "sslmode=disable")
	if _, err := r.dial(token, "sslmode=require"); err == nil {
		t.Error("a client without a certificate has logged in")
	}
	r.expectLogin("", token, "sslmode=require", func(c *pgconn.Config) {
		c.TLSConfig = certs.Client(t, certs.New(t, "ada", expires, authority), own)
		c.TLSConfig.ServerName = "localhost"
	})
}

func TestStatementsEnd(t *testing.T) {
	r := newRig(t)
	c := r.hang()
	r.server.cancel(&pgproto3.CancelRequest{ProcessID: c.PID(), SecretKey: []byte("nope")})
	r.connect().query("rows 0", "rows: (SELECT 0) I")
	listed := r.journal.Queries().Running
	if len(listed) != 1 || listed[0].Route+" "+listed[0].Caller+" "+listed[0].Text != "postgres ada statement=hang" {
		t.Fatalf("running after a cancel request with a wrong key: %+v", listed)
	}
	r.journal.End(listed[0].ID)
	c.expect("57014 I")

	c = r.hang()
	must(t, c.CancelRequest(t.Context()))
	c.expect("57014 I")
	c.query("rows 1", "rows: 1 (SELECT 1) I")

	must(t, r.hang().Close(t.Context()))
	for range 3 {
		<-r.ended
	}

	busy := r.hang()
	r.stop()
	busy.expect("57P01 closed")
	c.expect("57P01 closed")
}

func TestConnectionLimit(t *testing.T) {
	r := newRig(t, func(c *Config) { c.ConnectionsMax = 1 })
	idle := r.connect()
	var anonymous [2]net.Conn
	for i := range anonymous {
		conn, err := net.Dial("tcp", r.address)
		must(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		request, _ := (&pgproto3.SSLRequest{}).Encode(nil)
		_, err = conn.Write(request)
		must(t, err)
		_, err = conn.Read(request[:1])
		must(t, err)
		anonymous[i] = conn
	}
	if last, err := io.ReadAll(anonymous[0]); !strings.Contains(string(last), errEvicted.Error()) {
		t.Errorf("the older connection without a login ended with %q, %v", last, err)
	}
	idle.query("rows 0", "rows: (SELECT 0) I")
	r.hang()
	idle.expect("57P05 closed")
	r.expectLogin(tooManyConnections, token, "sslmode=disable")
}

func TestTokenWithMostConnectionsGivesWay(t *testing.T) {
	r := newRig(t, func(c *Config) { c.ConnectionsMax = 4 })
	r.setTokens("ada read " + token + "\nbob read token-of-bob\neve read token-of-eve")
	bob, err := r.dial("token-of-bob", "sslmode=disable")
	must(t, err)
	for range 6 {
		r.connect()
	}
	r.expectLogin("", "token-of-eve", "sslmode=disable")
	r.hang()
	r.hang()
	r.expectLogin(tooManyConnections, token, "sslmode=disable")
	bob.query("rows 0", "rows: (SELECT 0) I")
}
