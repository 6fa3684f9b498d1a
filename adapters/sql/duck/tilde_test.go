package duck_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// TestTildeMatchesAnyPart compares both dialects with package regexp. The scans get only the series that they select.
func TestTildeMatchesAnyPart(t *testing.T) {
	hosts := []string{"web-1", "web-10", "Web-2", "db-web", "web\n1", "web_1", "web%"}
	s := newSource()
	s.selects, s.tables["m"] = true, nil
	for i, host := range hosts {
		series := wire.Series{Tags: []string{"host", host}, Columns: everySecond(float64(int(1) << i))}
		s.tables["m"] = append(s.tables["m"], series)
	}
	f := func(operator, pattern string) {
		t.Helper()
		flags, want := "(?s)", 0
		if strings.HasSuffix(operator, "*") {
			flags = "(?is)"
		}
		for i, host := range hosts {
			if regexp.MustCompile(flags+pattern).MatchString(host) != strings.HasPrefix(operator, "!") {
				want += 1 << i
			}
		}
		text := fmt.Sprintf("SELECT sum(value::INT) AS n FROM m WHERE host %s '%s'", operator, pattern)
		for _, s.dialect = range dialects {
			expectCSV(t, s, text, fmt.Sprint("n\n", want))
		}
	}
	for _, pattern := range []string{"^web", "web$", "^web.1$", "^web_", "^web%", ".*eb-1.*", "^db|0$"} {
		f("~", pattern)
	}
	f("!~", "^web")
	f("~*", "^web.[12]")
	f("!~*", "^WEB")
}

func TestAmbiguousTildeIsRejectedOverHTTP(t *testing.T) {
	const rejected = "rejected: regexp_full_match(host"
	f := func(condition, want string, values ...string) {
		t.Helper()
		text := "SELECT " + condition + " FROM (SELECT 'web-10' AS host, 'web' AS prefix) m"
		expectOutcome(t, statement.DuckDB, text, want, values...)
	}
	for _, pattern := range []string{"web-1", "web-.*", "", "[^a]+", `web\$`, ".*web|db.*", "(.*a.*)?"} {
		f("host ~ '"+pattern+"'", rejected)
	}
	f("host !~* /* any */ 'WEB'", rejected)
	f("host ~ prefix", rejected)
	f("host ~ $1", rejected, "web")
	f("host ~ ANY(['^db', 'web'])", rejected)
	f("host !~ ALL($1::TEXT[])", rejected, "{^db,web}")

	f(`host ~ '.*', host ~ '.+-1.*', host ~ '(.*a.*|.*b.*)', host ~ '\Aweb', host ~ NULL IS NULL`,
		"true,true,true,true,true")
	f("host ~ ('^' || prefix), host ~ $1::TEXT, host ~ concat('.*', $2, '.*')", "true,true,true", "0$", "b-")
	f("host ~* ANY(['^db', '^WEB']), host !~ ALL($1::TEXT[])", "true,false", "{^db,^web}")
	f("regexp_matches(host, 'web-1'), regexp_full_match(host, 'web-1'), host SIMILAR TO 'web-1'", "true,false,false")
	f("* ~ '^h'", "web-10")
	f("host ~ '('", "rejected: missing )")

	expectOutcome(t, statement.PostgreSQL, "SELECT 'web-10' ~ 'web-1', 'web-10' !~ ALL(ARRAY['web']), "+
		"'web-10' ~* ANY(ARRAY['EB'])", "true,false,true")
}
