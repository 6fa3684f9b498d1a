package e2e

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// imports imports content, which is both the file F and standard input, and checks the output and the count of m.
func (s *site) imports(content, args string, code int, count string, wants ...string) {
	s.t.Helper()
	s.check(os.WriteFile(s.path("F"), []byte(content), 0o600))
	out := s.run(code, "import "+args, content)
	for _, want := range wants {
		if got := s.count("m"); got != count || !strings.Contains(out, want) {
			s.t.Errorf("import %s: %s samples, %swant %s, %s", args, got, out, count, want)
		}
	}
}

func TestImportCountsOnce(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	ties := func(n int) string { return "time,m\n" + strings.Repeat("1767323045,1\n1767323045,2\n", n/2) }
	s.check(os.WriteFile(s.path("page"), []byte(ties(2)), 0o600))
	s.imports(ties(10_000), "F", 0, "10000", "stored 10000 samples")
	s.imports(ties(10_000), "F page", 2, "10000", "2 rows in common", "--once", "--add")
	s.imports(ties(10_000), "F page --once", 0, "10000", "stored 0 of 10002", "2 samples that another file has")
	s.imports(ties(10_000), "F page --add", 0, "10002", "stored 2 of 10002")
	s.imports(ties(12_000), "F", 0, "12000", "stored 1998 of 12000 samples")
	s.imports(ties(22_000), "F page --add --dry-run", 0, "12000", "would store 10002 of 22002")
	s.imports(ties(22_000), "F page --add", 0, "22002", "stored 10002 of 22002", "12000 were stored already")
	s.imports(ties(22_000), "F page --replace --add", 0, "22002", "stored 0 of 22002")
	s.imports(ties(2), "F page --replace --add", 0, "4", "replacing 22002 stored samples with 4")
	s.imports(ties(2), "F --again", 0, "6", "stored 2 samples")
	s.imports("m 1\n", "-", 0, "7", "stored 1 sample of m in 1 series\n")
	s.imports("m 1\n", "-", 0, "8", "stored 1 sample of m in 1 series\n")
	s.imports(`{"metric_name":"m","value":2}`+"\n", "- --metric copy", 2, "8", "export -o csv")
	s.imports("m 2\n", "- --metric copy", 0, "9", "--metric is ignored")
}

func TestImportOfOverlappingFiles(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const earlier = "time,m\n1767323045,1\n1767323046,2\n"
	const grown = earlier + "1767323046,3\n1767323047,4\n1767323047,4\n"
	s.check(os.WriteFile(s.path("earlier"), []byte(earlier), 0o600))
	s.imports(grown, "earlier F", 2, "error", "the files have 2 rows in common")
	s.imports(grown, "earlier F --once", 0, "5", "stored 5 of 7")
	s.imports(grown, "earlier F --add", 0, "7", "stored 2 of 7")
	s.imports(grown, "earlier F --once --replace", 0, "5", "replacing")
}

func TestImportOfMixedEncodings(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const header, unicode, western = "time,city,m\n", "1767323045,Köln,1\n", "1767323046,K\xf6ln,2\n"
	s.check(os.WriteFile(s.path("earlier"), []byte(header+unicode), 0o600))
	s.imports("", "earlier", 0, "1", "stored 1 sample")
	s.imports(header+western, "earlier F", 2, "1", "line 2 is not UTF-8", "earlier: the file is UTF-8")
	s.imports(header+western, "earlier F --encoding windows-1252", 2, "1", "earlier: the file is UTF-8")
	s.imports(header+unicode+western, "F", 2, "1", "line 3 is not UTF-8, but line 2 is")
	s.imports(header+western, "F --encoding windows-1252", 0, "2", "stored 1 sample")
}

func TestPipeStoresWhatItReports(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const batch = "date,m\n2026-01-02,1\n"
	s.imports(batch, "-", 0, "1", "stored 1 sample")
	s.run(0, "rm m --yes", "")
	s.imports(batch, "-", 0, "1", "stored 1 sample")
	s.imports("date,m\n2026-01-02,2\n", "-", 2, "1", "import - --again < ")
	s.imports("date,m\n2026-01-02,2\n", "- --again", 0, "2", "stored 1 sample")
	s.imports(batch, "-", 2, "2", "the server has 1 row already", "import - --once", "import - --again")
	s.imports(batch, "- --again", 0, "3", "stored 1 sample")
	var long strings.Builder
	for i := range 25_000 {
		fmt.Fprintf(&long, "m %d %d\n", i, 1767400000+i)
	}
	const stored = "m 1 1767312000\nm 2 1767312000\nm 1 1767312000\n"
	s.imports(long.String()+stored, "-", 2, "3", "the server has 3 rows already")
	s.imports(long.String()+stored, "- --once", 0, "25003", "stored 25000 of 25003")
	s.imports(strings.Repeat("m 1\n", 25_000), "-", 0, "50003", "stored 25000 samples")
	s.imports(long.String()+"m{a=\"\xf6\"} 1\n", "- --once", 2, "50003", "line 25001 is not UTF-8", "windows-1250")
}

func TestStoppedPipeIsKept(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.imports("m 1 1767323045\n", "-", 0, "1", "stored 1 sample")
	for _, content := range []string{"m 2 1767323045\n", "time,m\n1767323045,2\n"} {
		_, rest, _ := strings.Cut(s.run(2, "import -", content), "import - --sync < ")
		path, _, _ := strings.Cut(rest, "\n")
		if saved, err := os.ReadFile(path); err != nil || string(saved) != content {
			t.Errorf("%q has %q, %v; want %q", path, saved, err, content)
		}
	}
	s.imports("m 2 1767323045\n", "- --sync", 0, "1", "replacing 1 stored sample with 1")
}

func TestImportWithFewScopes(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const writer, editor = "writer-0123456789abcdef", "editor-0123456789abcdef"
	s.check(os.WriteFile(s.path("tokens"), []byte("w write "+writer+"\ne read,write "+editor+"\n"), 0o600))
	s.start("guarded", "TOKENS_FILE="+s.path("tokens"), "AUTH_TOKEN="+node.Token)
	const rows = "date,m\n2026-01-01,1\n2026-01-02,2\n2026-01-03,3\n"
	s.imports(rows, "- --token "+writer, 0, "3", "stored 3 samples")
	s.imports(rows, "- --token "+writer, 2, "3", "3 rows already", "--once", "--again")
	s.imports(rows, "- --once --token "+writer, 0, "3", "may have been stored already")
	revised := strings.Replace(rows, "01-02,2", "01-04,2", 1) + "2026-01-05,4\n"
	s.imports(revised, "F --sync --token "+writer, 1, "3", "scope")
	s.imports(revised, "F --sync --token "+editor, 1, "3", "nothing was stored")
	s.imports(revised, "F --sync", 0, "4", "deleted 1 stored sample")
	s.imports(rows, "- --again --token "+writer, 0, "7", "stored 3 samples")
}

func TestSyncLeavesClosedDays(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	export := func(first, second string) string {
		return "time,stage,m\n" + s.hours("%d,"+first+",1", 4, 3) + s.hours("%d,won,1", 3, 1) +
			s.hours("%d,"+second+",1", 1, 0)
	}
	s.imports(export("lead", "lead"), "F", 0, "96", "stored 96")
	s.run(0, "archive set URL --after 1d --keep-local 2d", "")
	s.awaitDrop(2)
	s.imports(export("lead", "won"), "F --sync --from 1970 --to now", 0, "96", "deleted 24 stored samples")
	closed := (s.today - 1).Start().String()
	s.imports(export("won", "lost"), "F --sync", 2, "96", "archive reopen", "--from "+closed)
	s.imports(export("won", "lost"), "F --sync --from "+closed, 0, "96", "72 samples outside the period", "deleted 24")
}

func TestImportOfEventIDs(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const orders = "time,m,order,shop\n1767323045,1,007,a\n1767323045,1,008,a\n1767323045,1,,b\n"
	edited := strings.Replace(orders, "1,008", "2,008", 1) + "1767323045,1,009,a\n"
	s.imports(orders, "F --id order", 0, "3", "stored 3 samples")
	s.imports(edited, "F --id order", 1, "4", "stored 1 of 4", "1 in conflict", "with the ID 008")
	s.imports(edited, "F --id order --replace", 0, "4", "replacing 1 stored sample with 1")
	s.imports(edited, "F --value m --tag shop --replace", 2, "4", "nothing was stored")
	s.imports(strings.ReplaceAll(edited, ",00", ","), "F --id order --replace", 2, "4", `with the ID "007"`)
	for _, format := range []string{"ndjson", "csv", "parquet", "native"} {
		s.run(0, "export m -o "+format+" > export", "")
		s.run(0, "rm m --yes", "")
		s.imports("", "export --metric m", 0, "4", "stored 4 samples")
		s.imports(edited, "F --id order", 0, "4", "4 were stored already")
	}
}

func TestImportAtTheSeriesLimit(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.start("limited", "SERIES_PER_METRIC_MAX=10")
	var file strings.Builder
	for i := range 100 {
		fmt.Fprintf(&file, "m{customer=\"%d\"} 1 1767323045\n", i)
	}
	s.imports(file.String(), "F", 1, "20", "stored 20 of 100", "80 rejected")
	s.imports(file.String(), "F", 1, "20", "20 were stored already", "80 rejected")
}

func TestLineProtocolIsNoCorrectionOfDeltas(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.imports("m,__temporality__=delta value=1 1767323045\n", "F", 0, "1", "stored 1")
	s.imports("time,m\n1767323045,2\n", "F --replace --add", 1, "1", "nothing was replaced")
	s.imports("m value=2 1767323045\n", "F", 0, "2", "stored 1")
}

// TestEventDeletedInReopenedDay expects the day to be archived again, and its former version not to bring events back.
func TestEventDeletedInReopenedDay(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.run(0, "import - --metric m", "time,value,__id__\n"+s.hours("%d,1,a", 4, 0)+s.hours("%d,2,b", 4, 3))
	s.run(0, "archive set URL --after 1d --keep-local 2d", "")
	s.awaitDrop(2)
	f := func(day archive.Day, want string, commands ...string) {
		t.Helper()
		s.run(0, "archive reopen DAY", "")
		s.run(0, "rm m --yes --id a --from "+day.Start().String()+" --to "+day.Start().String(), "")
		for _, command := range commands {
			s.run(0, "archive "+command, "")
		}
		s.awaitDrop(2)
		if got := s.count("m"); got != want {
			t.Errorf("after %q, %s events are left, want %s", commands, got, want)
		}
	}
	f(s.today-3, "119", "set --start")
	f(s.today-4, "118", "detach", "set URL --after 1d --keep-local 2d", "adopt --keep store")
}
