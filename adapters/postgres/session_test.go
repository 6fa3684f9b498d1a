package postgres

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	pg "github.com/jackc/pgx/v5/pgproto3"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

func random(t *testing.T) *rand.Rand {
	t.Helper()
	return rand.New(rand.NewPCG(testseed.Get(t), 0))
}

func TestSimpleQueries(t *testing.T) {
	f := newRig(t).connect().query
	f("changing", "1: NoticeResponse (SELECT 0) I")
	f(" ; -- ping", "EmptyQueryResponse I")
	f("rows 2;; rows 0;", "rows: 1 2 (SELECT 2) rows: (SELECT 0) I")
	f("BEGIN READ ONLY; DELETE FROM cpu; COMMIT", "(BEGIN) 25006 T")
	f("SAVEPOINT a; ROLLBACK TO a; COMMIT AND CHAIN", "(SAVEPOINT) (ROLLBACK) (COMMIT) T")
	f("ROLLBACK", "(ROLLBACK) I")
	f("SET application_name TO 'A;b'; SHOW application_name",
		"(SET) application_name: A;b (SELECT 1) application_name=A;b I")
	f("DISCARD ALL; SHOW application_name", "(DISCARD ALL) application_name:  (SELECT 1) application_name= I")
	f("SET TIME ZONE 'Etc/UTC'; SHOW TIME ZONE", "(SET) TimeZone: UTC (SELECT 1) I")
	f(`SET SESSION search_path = "$user", public`, "(SET) I")
	f("SET TIME ZONE 'europe/rome'", "(SET) TimeZone=Europe/Rome I")
	f("BEGIN; SET LOCAL timezone = -5", "(BEGIN) (SET) TimeZone=Etc/GMT+5 T")
	f("COMMIT", "(COMMIT) TimeZone=Europe/Rome I")
	f("BEGIN; RESET ALL; ROLLBACK; SET LOCAL TIME ZONE 'Asia/Tokyo'", "(BEGIN) (RESET) (ROLLBACK) (SET) I")
	f("SET TIME ZONE 'Europe/Atlantis'", "22023 I")
	f("CLOSE ALL; UNLISTEN *; RESET ALL", "(CLOSE CURSOR ALL) (UNLISTEN) (RESET) TimeZone=UTC I")
	f("SHOW nope", "42704 I")
	f("SET statement_timeout = 'soon'", "22023 I")
	f("SET statement_timeout = '1ms'; hang", "(SET) 57014 I")
	f("RESET statement_timeout; SHOW statement_timeout", "(RESET) statement_timeout: 0 (SELECT 1) I")
	for _, sql := range []string{
		"BEGIN ISOLATION LEVEL SERIALIZABLE", "CLOSE c", "SET client_encoding = 'LATIN1'",
		"COPY cpu TO STDOUT", "DECLARE c CURSOR FOR rows 1", "SET ROLE admin",
	} {
		f(sql, "0A000 I")
	}
	f(strings.Repeat(" ", messageBytesMax), "54000 closed")
}

func TestExtendedQueries(t *testing.T) {
	r := newRig(t)
	c := r.connect()
	f, describe, execute := c.expect, &pg.Describe{ObjectType: 'P'}, &pg.Execute{}
	f("Parse Bind rows: 1 (SELECT 1) I", &pg.Parse{Query: "rows 1"}, &pg.Bind{}, describe, execute)
	if runs := r.runs.Load(); runs != 1 {
		t.Errorf("Describe and Execute took %d runs, want 1", runs)
	}
	f("34000 I", execute)
	f("Parse Bind rows: I", &pg.Parse{Query: "rows 1"}, &pg.Bind{}, describe)
	f("08P01 I", &pg.Bind{Parameters: [][]byte{nil}}, execute)
	f("Bind 08P01 I", &pg.Bind{ResultFormatCodes: []int16{0, 1}}, execute)
	f("Parse Bind NoData EmptyQueryResponse I", &pg.Parse{}, &pg.Bind{}, describe, execute)
	f("42601 I", &pg.Parse{Query: "rows 1; rows 2"}, &pg.Bind{}, execute)
	short := &pg.Bind{Parameters: [][]byte{{1}}, ParameterFormatCodes: []int16{1}}
	f("Parse 22P03 I", &pg.Parse{Query: "rows", ParameterOIDs: []uint32{20}}, short)
	f("Parse 0A000 I", &pg.Parse{Query: "rows", ParameterOIDs: []uint32{600}}, short)
	f("Parse 22P03 I", &pg.Parse{Query: "rows", ParameterOIDs: []uint32{1009}}, short)

	r.runs.Store(0)
	f("Parse ParameterDescription 1: I", &pg.Parse{Name: "s", Query: "changing"},
		&pg.Describe{ObjectType: 'S', Name: "s"})
	f("Bind 0A000 I", &pg.Bind{PreparedStatement: "s"}, execute)
	f("42P05 I", &pg.Parse{Name: "s"})
	c.query("DEALLOCATE s", "(DEALLOCATE) I")
	f("26000 I", &pg.Bind{PreparedStatement: "s"})
}

func TestSuspendedPortalsHoldOnlyBoundedMemory(t *testing.T) {
	r := newRig(t)
	c, other := r.connect(), r.connect()
	open := []pg.FrontendMessage{&pg.Parse{Query: "rows 50000"}, &pg.Bind{}, &pg.Execute{MaxRows: 2}}
	c.query("BEGIN", "(BEGIN) T")
	c.expect("Parse Bind 1 2 PortalSuspended T", open...)
	if running, held := r.journal.Running(), r.account.Load(); running != 0 || held < 500_000 {
		t.Errorf("%d statements run and %d bytes are held, want only spooled rows", running, held)
	}
	other.query("BEGIN", "(BEGIN) T")
	other.expect("Parse Bind 1 2 53200 T", open...)
	other.expect("34000 T", &pg.Execute{})

	c.expect("3 PortalSuspended T", &pg.Execute{MaxRows: 1})
	var rest strings.Builder
	for i := 4; i <= 50000; i++ {
		fmt.Fprint(&rest, i, " ")
	}
	c.expect(rest.String()+"(SELECT 49997) (SELECT 0) T", &pg.Execute{}, &pg.Execute{})
	other.expect("Parse Bind 1 2 PortalSuspended T", open...)
	r.setTokens(`ada read{host="a"} ` + token)
	other.expect("42501 T", &pg.Execute{})
}

// TestRandomMessages expects a session to survive any sequence of messages, and to release what they have reserved.
func TestRandomMessages(t *testing.T) {
	r, dice := newRig(t), random(t)
	c := r.connect()
	pick := func(from ...string) string { return from[dice.IntN(len(from))] }
	for range 1000 {
		for range dice.IntN(8) {
			sql := []string{pick("rows 3", "rows 9", "changing", "", "show", "set", "begin", pick(sessionKeywords...))}
			for range dice.IntN(2) * dice.IntN(4) {
				sql = append(
					sql,
					pick("all", "a", "to", "=", "local", "time zone", "statement_timeout", "'", "default"),
				)
			}
			name, other, kind := pick("", "", "a"), pick("", "", "a"), pick("S", "P")[0]
			value, count := make([]byte, dice.IntN(17)), dice.IntN(2)
			for i := range value {
				value[i] = byte(dice.IntN(2) * dice.IntN(256))
			}
			oids := []uint32{pgsql.Types[dice.IntN(len(pgsql.Types))].OID}
			c.send([]pg.FrontendMessage{
				&pg.Parse{Name: name, Query: strings.Join(sql, " "), ParameterOIDs: oids[:count]},
				&pg.Bind{
					DestinationPortal: name, PreparedStatement: other, Parameters: [][]byte{value}[:count],
					ParameterFormatCodes: []int16{int16(dice.IntN(2))},
				},
				&pg.Describe{ObjectType: kind, Name: name},
				&pg.Execute{Portal: name, MaxRows: dice.Uint32N(3)},
				&pg.Close{ObjectType: kind, Name: name},
			}[dice.IntN(2)*dice.IntN(4):][:2]...)
		}
		c.send(&pg.Sync{})
		if got := c.responses(); strings.Contains(got, internalError) || strings.HasSuffix(got, "closed") {
			t.Fatalf("responses=%s", got)
		}
	}
	c.query("ROLLBACK; DISCARD ALL", "(ROLLBACK) (DISCARD ALL) I")
	c.expect("Parse I", &pg.Parse{Query: strings.Repeat(" ", ownBytes)})
	if held := r.account.Load(); held != objectBytes {
		t.Errorf("the account has %d bytes, want %d of the last statement", held, objectBytes)
	}
}
