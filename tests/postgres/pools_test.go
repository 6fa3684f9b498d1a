package postgres

import (
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/pgserver"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

func TestPythonClients(t *testing.T) {
	s := start(t)
	f := func(client, debianPackage, want string) {
		t.Run(client, func(t *testing.T) {
			tool.File(t, "/usr/lib/python3/dist-packages/"+client, debianPackage)
			got := run(t, "UTC", "/usr/bin/python3", "testdata/pools.py", client, s.url(node.Token), t.TempDir())
			if got != want {
				t.Errorf("got\n%s\nwant\n%s", got, want)
			}
		})
	}
	const inTokyo = "2\n2025-10-25 09:00:00.123456+09:00\n"
	f("asyncpg", "python3-asyncpg", "2 9\n0")
	f("psycopg", "python3-psycopg", inTokyo+inTokyo+"0")
	f("pgcli", "pgcli", "time value \"host\" secret\n0") // it quotes the names of functions
}

// TestPgbouncerKeepsZonesApart has clients in several zones share one session.
func TestPgbouncerKeepsZonesApart(t *testing.T) {
	s := start(t)
	for _, mode := range []string{"session", "transaction"} {
		url := pgserver.Bouncer(t, s.PostgresAddress(), node.Token, mode).URL + "&default_query_exec_mode=exec"
		f := func(login, command, want string) {
			t.Helper()
			conn, err := pgx.Connect(t.Context(), url+login)
			must(t, err)
			must(t, conn.PgConn().Exec(t.Context(), command).Close())
			expecting(t, conn)("SELECT extract(hour FROM min(time))::int FROM cpu", want)
			must(t, conn.Close(t.Context()))
		}
		f("&timezone=Europe/Rome", "", "2")
		f("", "SET TIME ZONE 'Asia/Tokyo'", "9")
		f("", "", "0")
	}
}
