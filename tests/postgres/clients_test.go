package postgres

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

// daily has an instant, a local time, a string, an integer and a double. Each client binds a time in its own way.
const daily = `SELECT min(time) AS first, date_trunc('day', time AT TIME ZONE 'Europe/Rome') AS day, host,
	count(*) AS n, avg(value) AS mean FROM cpu WHERE time >= %s GROUP BY day, host ORDER BY day, host`

// canonical rewrites the numbers and times of comma-separated lines in one format.
func canonical(table string) string {
	var lines []string
	for line := range strings.Lines(table) {
		fields := strings.Split(strings.TrimSpace(line), ",")
		for i, field := range fields {
			if number, err := strconv.ParseFloat(field, 64); err == nil {
				fields[i] = fmt.Sprint(number)
			}
			for offset, kind := range map[string]string{"": " local", "Z07:00": " UTC", "Z07": " UTC"} {
				if at, err := time.Parse(localLayout+offset, strings.Replace(field, " ", "T", 1)); err == nil {
					fields[i] = at.UTC().Format(localLayout) + kind
				}
			}
		}
		lines = append(lines, strings.Join(fields, ","))
	}
	return strings.Join(lines, "\n")
}

// run returns the output of a client in a time zone.
func run(t *testing.T, zone, program string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Env = []string{"TZ=" + zone, "PGTZ=" + zone, "LANG=C.UTF-8", "PATH=" + os.Getenv("PATH")}
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Errorf("%s %.200q: %v", program, args, err)
	}
	return strings.TrimSpace(string(out))
}

func psql(t *testing.T, zone, url, command string) string {
	t.Helper()
	return run(t, zone, tool.Find(t, "psql", "postgresql-client"), "-X", "--csv", "-t", "-c", command, url)
}

func TestClientsAgreeWithHTTP(t *testing.T) {
	s := start(t)
	for _, zone := range []string{"Europe/Rome", "America/Los_Angeles"} {
		location, err := time.LoadLocation(zone)
		must(t, err)
		from := first.Add(5 * time.Hour).In(location)
		text := from.Format(time.RFC3339Nano)
		literal := fmt.Sprintf(daily, "'"+text+"'")
		_, rows, _ := strings.Cut(s.post(t, "/sql?format=csv", literal), "\n")
		if strings.Count(rows, "\n") != 12 {
			t.Fatalf("/sql returned\n%swant four days of three hosts", rows)
		}
		check := func(t *testing.T, got, want string) {
			t.Helper()
			if canonical(got) != canonical(want) {
				t.Errorf("got\n%s\nwant\n%s", got, want)
			}
		}
		t.Run(zone+"/psql", func(t *testing.T) { check(t, psql(t, zone, s.url(node.Token), literal), rows) })
		t.Run(zone+"/pgx", func(t *testing.T) {
			conn := s.connect(t, node.Token)
			for mode := pgx.QueryExecModeCacheStatement; mode <= pgx.QueryExecModeSimpleProtocol; mode++ {
				got, err := query(t, conn, fmt.Sprintf(daily, "$1"), mode, from)
				must(t, err)
				check(t, got, rows)
			}
		})
		t.Run(zone+"/pandas", func(t *testing.T) {
			for _, module := range []string{"pandas", "psycopg2", "sqlalchemy"} {
				tool.File(t, "/usr/lib/python3/dist-packages/"+module, "python3-"+module)
			}
			got := run(t, zone, "/usr/bin/python3", "testdata/client.py", s.url(node.Token), daily, text)
			check(t, got, rows+"cpu,db.Size\n216,time,value,host,secret\n2025-10-25T00:00:00.123456Z")
		})
		t.Run(zone+"/JDBC", func(t *testing.T) {
			tool.Find(t, "javac", "default-jdk-headless")
			driver := tool.File(t, "/usr/share/java/postgresql.jar", "libpostgresql-jdbc-java")
			got := run(t, zone, "java", "-XX:TieredStopAtLevel=1", "-cp", driver, "testdata/Client.java",
				"jdbc:postgresql://"+s.PostgresAddress()+"/metrics", node.Token, fmt.Sprintf(daily, "?"), text)
			check(t, got, rows+rows+rows+"pg_catalog,public\ncpu,db.Size\ntime,value,host,secret\n"+
				"timestamptz,float8,text,text\n\n\n\ntrue")
		})
	}
}

func TestPsqlDescribesManyMetrics(t *testing.T) {
	s := start(t)
	s.write(t, 4998, func(i int) string { return fmt.Sprintf("m%04d,tag%d=x value=1", i, i) })
	f := func(token, command string, lines int, prefix string) {
		t.Helper()
		before := s.cpu()
		got := psql(t, "UTC", s.url(token), command)
		t.Logf("%s took %v of CPU time", command, (s.cpu() - before).Round(time.Millisecond))
		if strings.Count(got, "\n")+1 != lines || !strings.HasPrefix(got, prefix) {
			t.Errorf("%s printed\n%.500s\nwant %d lines that begin with\n%s", command, got, lines, prefix)
		}
	}
	const common = "time,timestamp with time zone,,not null,\nvalue,double precision,,not null,\n"
	f(node.Token, `\dn`, 1, "public,raftmetrics")
	f(node.Token, `\l`, 1, "memory,raftmetrics,UTF8")
	f(node.Token, `\l+`, 1, "memory,raftmetrics,UTF8")
	f(node.Token, `\du`, 1, "raftmetrics,")
	f(restrictedToken, `\dp`, 1, "public,cpu,table,")
	f(node.Token, `\dt`, 5000, "public,cpu,table,raftmetrics\npublic,db.Size,")
	f(node.Token, `\d`, 5000, "public,cpu,table,raftmetrics\npublic,db.Size,")
	f(node.Token, `\dt+ m499*`, 8, "public,m4990,")
	f(node.Token, `\d m4321`, 3, common+"tag4321,text,,,")
	f(node.Token, `\d public."db.Size"`, 4, common+"group,text")
	f(node.Token, `\d+ cpu`, 4, "time,")
	f(restrictedToken, `\dt`, 1, "public,cpu,")
	f(restrictedToken, `\d cpu`, 3, common+"host,text,,,")
}

// TestFullTableNames uses the names that ODBC's driver lists, which begin with the database of the login.
func TestFullTableNames(t *testing.T) {
	t.Parallel()
	f := expecting(t, start(t).connect(t, node.Token))
	f(`SELECT count("host") FROM "metrics"."public"."cpu"`, "216")
	f(`SELECT max(metrics.public.cpu.host), count(public.cpu.value) FROM metrics.public.cpu`, "web-2,216")
	f(`SELECT count(memory.public.cpu.value) FROM memory.public.cpu`, "216")
}
