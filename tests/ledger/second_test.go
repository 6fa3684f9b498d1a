package ledger

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

const oneDay = 24 * time.Hour

var march = time.Date(2025, time.March, 1, 0, 0, 0, 0, time.UTC)

// entry is a row without an ID.
type entry struct {
	at    time.Time
	cents int
	tags  map[string]string
}

// sheet is a table.
type sheet []entry

// with returns the sheet in which the chosen rows have a tag, or lack it if its value is empty.
func (s sheet) with(chosen func(entry) bool, key, value string) sheet {
	return s.changed(chosen, func(e *entry) { e.tags[key] = value })
}

func (s sheet) changed(chosen func(entry) bool, change func(*entry)) sheet {
	s = slices.Clone(s)
	for i := range s {
		if chosen(s[i]) {
			s[i].tags = maps.Clone(s[i].tags)
			change(&s[i])
		}
	}
	return s
}

func (s sheet) only(chosen func(entry) bool) sheet {
	return slices.DeleteFunc(slices.Clone(s), func(e entry) bool { return !chosen(e) })
}

func every(entry) bool { return true }

func days(first, last int) func(entry) bool {
	return func(e entry) bool { d := int(e.at.Sub(march) / oneDay); return first <= d && d <= last }
}

func tagged(key, value string) func(entry) bool {
	return func(e entry) bool { return e.tags[key] == value }
}

func (s sheet) csv(metric string) string {
	var keys []string
	for _, e := range s {
		for key, value := range e.tags {
			if value != "" && !slices.Contains(keys, key) {
				keys = append(keys, key)
			}
		}
	}
	slices.Sort(keys)
	var text strings.Builder
	text.WriteString(strings.Join(slices.Concat([]string{"time"}, keys, []string{metric}), ",") + "\n")
	for _, e := range s {
		text.WriteString(e.at.Format(time.RFC3339) + ",")
		for _, key := range keys {
			text.WriteString(e.tags[key] + ",")
		}
		fmt.Fprintf(&text, "%.2f\n", float64(e.cents)/100)
	}
	return text.String()
}

func totalsOf(sheets ...sheet) totals {
	sum := totals{}
	for _, e := range slices.Concat(sheets...) {
		sum.add(e.tags["customer"], e.at, e.cents)
	}
	return sum
}

// export is a file, and the flags with which it is imported.
type export struct {
	rows  sheet
	flags string
}

// secondImport is an input, what is stored before it, and what only its user knows.
type secondImport struct {
	name   string
	stored []export
	input  export
	truth  totals
	stops  bool

	isComplete  bool   // it supersedes the stored rows of its source in its period
	from        int    // the first day for which it is complete
	corrects    bool   // its rows correct the values of their series and time
	areFurther  bool   // its rows are further ones, unless they are stored
	areNew      bool   // all its rows are new
	isElsewhere bool   // it is another source's
	sourceKey   string // that marks its source
}

// holds reports whether the condition of a printed command is true.
func (c secondImport) holds(t *testing.T, printed command) bool {
	t.Helper()
	switch meaning := printed.meaning; {
	case strings.Contains(meaning, "never changes"), strings.Contains(meaning, "with the tag"):
		return c.sourceKey != "" && strings.Contains(printed.line, "--source "+c.sourceKey)
	case strings.Contains(meaning, "complete for its period"), strings.Contains(meaning, "in another form"):
		return c.isComplete && c.from == 0
	case strings.Contains(meaning, "correct the values"):
		return c.corrects
	case strings.Contains(meaning, "in place of NAME"):
		return c.isElsewhere
	case strings.Contains(meaning, "further ones"):
		return c.areFurther
	case strings.Contains(meaning, "all rows are new"):
		return c.areNew
	}
	t.Errorf("%s: unknown condition %q", c.name, printed.meaning)
	return false
}

// secondImports returns the kinds of second imports, with random amounts and changes.
func secondImports(random *rand.Rand) (cases []secondImport) {
	amounts := random.Perm(90_000) // They are distinct, so that no rows agree by chance.
	next := func() int { amounts = amounts[1:]; return 101 + amounts[0] }
	table := func(count int, step time.Duration, key string, values ...string) (s sheet) {
		for i := range count {
			for _, value := range values {
				s = append(s, entry{march.Add(time.Duration(i) * step), next(), map[string]string{key: value}})
			}
		}
		return s
	}
	orders := func(customers ...string) sheet {
		s := table(13, oneDay, "customer", customers...).with(every, "stage", "paid")
		return s.with(
			func(e entry) bool { return e.tags["customer"] == customers[0] || random.IntN(3) == 0 },
			"stage",
			"open",
		)
	}
	raise := func(e *entry) { e.cents = next() }
	later := func(n int) func(*entry) { return func(e *entry) { e.at = e.at.AddDate(0, 0, n) } }
	grown, south := orders("acme", "bolt", "cusp", "dyna"), orders("acme", "bolt")
	old := grown.only(days(0, 9))
	one := old[4+random.IntN(28)]
	isOne := func(e entry) bool { return e.cents == one.cents }
	isEarly := func(e entry) bool { return days(0, 4)(e) && tagged("stage", "open")(e) }
	attic, cellar := table(72, time.Hour, "room", "attic"), table(72, time.Hour, "room", "cellar")
	log, fleet := table(60, 1237*time.Second, "path", "/cart"), table(24, time.Hour, "host", "a", "b", "c", "d")
	daily := table(14, oneDay, "channel", "")
	up := table(24, time.Hour, "host", "a").changed(every, func(e *entry) { e.cents = 100 })
	dry := table(5, oneDay, "gauge", "a").changed(every, func(e *entry) { e.cents = 0 })

	passes := func(name string, truth sheet, input export, stored ...export) {
		cases = append(cases, secondImport{name: name, stored: stored, input: input, truth: totalsOf(truth)})
	}
	plain := func(sheets ...sheet) export { return export{rows: slices.Concat(sheets...)} }
	passes("the same file", old, plain(old), plain(old))
	passes("a file that has grown", grown, plain(grown), plain(old[:22]))
	passes("the next period", grown, plain(grown[20:]), plain(grown[:20]))
	passes("a rolling export", attic, plain(attic[24:]), plain(attic[:48]))
	passes("a gap is filled", attic, plain(attic[24:48]), plain(attic[:24], attic[48:]))
	passes("an older export again", grown, plain(grown[:22]), plain(grown))
	passes("rotated logs", log, plain(log[30:]), plain(log[:30]))
	passes("a file for each room", slices.Concat(attic, cellar), plain(cellar), plain(attic, cellar[:48]))
	passes("a table gains a room", slices.Concat(attic, cellar), plain(attic, cellar), plain(attic[:48]))
	passes("dry gauges", slices.Concat(dry, dry), plain(dry.with(every, "gauge", "b")), plain(dry))
	passes("one host's backfill", slices.Concat(fleet, up), plain(up.with(every, "host", "db")), plain(fleet))
	passes("shops by --tag", slices.Concat(old, old), export{old, "--tag shop=north"}, export{old, "--tag shop=south"})
	passes("only the second shop has a tag", slices.Concat(old, south), export{south, "--tag source=south"}, plain(old))
	passes("the first shop grows beside it", slices.Concat(grown, south), plain(grown),
		plain(old), export{south, "--tag source=south"})
	passes("corrections", slices.Concat(old.only(days(0, 8)), old.only(days(9, 9))), export{old[36:], "--replace"},
		plain(old.changed(days(9, 9), raise)))

	further := func(name string, c secondImport, stored, rows sheet) {
		c.name, c.stored, c.input, c.truth = name, []export{plain(stored)}, plain(rows), totalsOf(stored, rows)
		c.stops, c.areFurther, c.areNew = true, true, true
		cases = append(cases, c)
	}
	by := func(key string) secondImport { return secondImport{sourceKey: key, isElsewhere: true} }
	further("a file for other customers", by("customer"), old, orders("east", "fjord"))
	further("a file for each stage", by("stage"), old.only(tagged("stage", "open")), old.only(tagged("stage", "paid")))
	further("a file for each share", by("symbol"), table(9, oneDay, "symbol", "A"), table(9, oneDay, "symbol", "B"))
	further("two hosts that are always up", by("host"), up, up.with(every, "host", "b"))
	further("two hosts among many", by("host"), fleet, table(24, time.Hour, "host", "db", "mq"))
	further("a live sender with other tags", by("job"), table(72, time.Hour, "job", "home"), attic)
	further("two shops without a tag", by(""), old, south)
	further("late rows", secondImport{}, old, sheet{old[8], old[25]}.changed(every, raise))
	further(
		"rotated logs share a second",
		secondImport{},
		log[:30],
		slices.Concat(log[29:30].changed(every, raise), log[30:]),
	)
	further("the evening's sales meet the morning's", secondImport{}, old[:4], slices.Concat(old[:1], south[:2]))
	cases[len(cases)-1].areFurther = false // One equals a stored sale.

	revised := func(name string, c secondImport, stored, rows sheet, others ...export) {
		c.name, c.stored, c.input.rows = name, append(others, plain(stored)), rows
		kept := stored.only(func(e entry) bool { return e.at.Before(rows[0].at) })
		for _, other := range others {
			kept = append(kept, other.rows...)
		}
		c.stops, c.isComplete = true, true
		if c.truth == nil {
			c.truth = totalsOf(kept, rows)
		}
		cases = append(cases, c)
	}
	var usual secondImport
	corrects, paid := secondImport{corrects: true}, grown.with(isEarly, "stage", "paid")
	revised("a value", corrects, old, grown.changed(isOne, raise))
	revised("the unfinished day", corrects, daily[:10], daily[9:].changed(days(9, 9), raise))
	revised("some stages", usual, old, paid)
	revised("all stages", usual, old, old.with(every, "stage", "closed"))
	revised("stages and their amounts", usual, old, grown.changed(isEarly, raise).with(isEarly, "stage", "paid"))
	revised("an order's customer", usual, old, old.with(isOne, "customer", "east"))
	revised("a customer's name", usual, old, old.with(tagged("customer", "acme"), "customer", "Acme Ltd"))
	revised("an order's date", usual, old, grown.changed(isOne, later(2)))
	revised("a cancelled order", usual, old, grown.only(func(e entry) bool { return !isOne(e) }))
	revised("a split payment", usual, old, slices.Concat(old, sheet{one}).changed(isOne, raise))
	cases[len(cases)-1].corrects = true
	revised("a further column", usual, old, old.with(every, "shop", "north"))
	revised("a dropped column", usual, old, old.with(every, "stage", ""))
	revised("a renamed column", usual, old, grown.with(every, "stage", "").with(every, "phase", "paid"))
	revised("an empty cell is filled", usual, old.with(isEarly, "stage", ""), grown)
	revised(
		"another currency",
		usual,
		old.with(every, "currency", "USD"),
		old.changed(every, raise).with(every, "currency", "EUR"),
	)
	revised("cut seconds", usual, log, log.changed(every, func(e *entry) { e.at = e.at.Truncate(time.Minute) }))
	revised(
		"another time column",
		usual,
		daily[:10].changed(every, func(e *entry) { e.at = e.at.Add(40 * time.Hour) }),
		daily,
	)
	revised("totals are split", usual, daily, table(14, oneDay, "channel", "web", "shop"))
	revised("channels are merged", usual, table(14, oneDay, "channel", "web", "shop"), daily)
	revised("hourly rows become daily ones", usual, attic, table(3, oneDay, "room", "attic"))
	revised("a renamed room", usual, attic[:48], attic.with(every, "room", "loft"))
	revised("a further constant tag", secondImport{input: export{flags: "--tag shop=north"}}, old, grown)
	revised("a weekly --replace", secondImport{input: export{flags: "--replace"}}, old, paid)
	revised("a room beside another", corrects, attic, attic.changed(every, raise), plain(cellar))
	revised("a shop beside another", usual, old, paid, export{south, "--tag source=south"})
	revised("a region beside another", usual, old.with(every, "region", "n"), paid.with(every, "region", "n"),
		plain(south.with(every, "region", "s")))
	closed := grown.with(days(5, 9), "stage", "closed")
	revised("it begins within a day", secondImport{from: 4, truth: totalsOf(closed)}, old, closed[14:])
	return cases
}

// TestSecondImportsCountOnce expects the true totals from each second import, or else a stop that changes nothing, and
// the true totals from each printed command whose condition is true.
func TestSecondImportsCountOnce(t *testing.T) {
	tier.Slow(t)
	s := newShop(t)
	s.hasOtherLedgers = true
	serial := 0
	attempt := func(c secondImport) (metric string, args []string, code int, stderr string) {
		serial++
		metric = fmt.Sprint("m", serial)
		for _, e := range c.stored {
			s.imports(e.rows.csv(metric), cli.ExitOK, strings.Fields(e.flags+" --again")...)
		}
		before := s.totals(metric)
		args = append(
			[]string{"import", s.save("table.csv", c.input.rows.csv(metric))},
			strings.Fields(c.input.flags)...)
		code, stderr = s.run(args...)
		if c.stops && (code != cli.ExitUsage || !maps.Equal(s.totals(metric), before)) {
			t.Errorf("%s: exit code %d, want a stop that changes nothing\n%s", c.name, code, stderr)
		}
		return metric, args, code, stderr
	}
	for _, c := range secondImports(rand.New(rand.NewPCG(testseed.Get(t), 0))) {
		expect := func(metric, line string, code int, stderr string) {
			if got := s.totals(metric); code != cli.ExitOK || !maps.Equal(got, c.truth) {
				t.Errorf("%s: %s: exit code %d\n%s got %v\nwant %v", c.name, line, code, stderr, got, c.truth)
			}
		}
		metric, args, code, stop := attempt(c)
		if !c.stops {
			expect(metric, "import", code, stop)
			continue
		}
		followed := 0
		if c.isComplete && strings.Contains(stop, "state that with --sync, --from and --to") {
			followed++
			from := march.AddDate(0, 0, c.from).Format(time.DateOnly)
			code, stderr := s.run(append(args, "--sync", "--from", from, "--to", "2025-03-31")...)
			expect(metric, "--sync with a period", code, stderr)
		}
		for i, offered := range allPrinted(stop) {
			if strings.Contains(offered.line, "--sync") && strings.Contains(offered.line, "--from") {
				t.Errorf("%s: %s has a period that the user has not stated", c.name, offered.line)
			}
			if !c.holds(t, offered) {
				continue
			}
			if followed++; followed > 1 {
				var again string
				metric, _, _, again = attempt(c)
				offered = allPrinted(again)[i]
			}
			code, stderr := s.follow(offered)
			expect(metric, offered.line, code, stderr)
		}
		if followed == 0 {
			t.Errorf("%s: no printed command is for this case\n%s", c.name, stop)
		}
	}
}

// TestSyncDeletesOnlyItsOwn has samples beside the missing ones that a deletion by tags and time would take, too.
func TestSyncDeletesOnlyItsOwn(t *testing.T) {
	s := newShop(t)
	table := func(rows string) string {
		return "date,customer,stage,m" + strings.ReplaceAll(" "+rows, " ", "\n2025-") + "\n"
	}
	expect := func(want ...string) {
		t.Helper()
		s.run("export", "m", "-o", "csv")
		got := strings.Fields(strings.ReplaceAll(s.stdout.String(), "T00:00:00Z", ""))[1:]
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("got %q\nwant %q", got, want)
		}
	}
	const january, february, later = "01-01,a,won,1 01-02,a,,2 01-02,a,won,3 01-03,a,,4 01-04,a,won,5", "02-01,a,,6",
		"03-01,a,won,7 03-02,a,,8 03-03,a,won,9"
	s.imports(table(january+" "+february+" "+later), cli.ExitOK)
	s.imports(table("01-02,a,,20 01-03,a,,40"), cli.ExitOK, "--tag", "source=5xx")
	files := []string{
		"import", s.save("january.csv", table("01-01,a,won,1 01-02,a,won,3 01-04,a,won,5")),
		s.save("march.csv", table("03-01,a,won,7 03-03,a,won,9")), "--sync",
	}
	s.run(append(files, "--dry-run")...)
	if code, stderr := s.run(files...); code != cli.ExitOK || !strings.Contains(stderr, "deleting 3 stored samples") {
		t.Errorf("exit code %d, want 3 samples deleted by this run\n%s", code, stderr)
	}
	expect("2025-01-01,1,a,,won", "2025-01-02,20,a,5xx,", "2025-01-02,3,a,,won", "2025-01-03,40,a,5xx,",
		"2025-01-04,5,a,,won", "2025-02-01,6,a,,", "2025-03-01,7,a,,won", "2025-03-03,9,a,,won")

	// Each file has its own source. Events with IDs prevent any change, and so does a misspelled --source.
	s.imports("date,host,n\n2025-01-01,a,1\n2025-01-02,b,2\n2025-01-02,a,3\n2025-01-03,b,4\n", cli.ExitOK)
	s.run("import", s.save("a.csv", "date,host,n\n2025-01-01,a,1\n"), s.save("b.csv", "date,host,n\n2025-01-02,b,5\n"),
		"--sync")
	s.run("write", "n=6", "host=a", "--time", "2025-01-02", "--id", "x")
	const rows = "date,host,n\n2025-01-01,a,1\n2025-01-03,a,7\n"
	s.imports(rows, cli.ExitUsage, "--sync", "--from", "2025", "--to", "2025")
	s.imports(rows, cli.ExitUsage, "--sync", "--source", "hots")
	s.imports("date,__id__,n\n2025-01-01,y,1\n", cli.ExitUsage, "--sync")
	want := totals{" 2025-01-01": {1, 100}, " 2025-01-02": {3, 1400}, " 2025-01-03": {1, 400}}
	if got := s.totals("n"); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// TestSyncStopsAtADoubtfulSource has scheduled imports that would delete the samples of others, or keep their own.
func TestSyncStopsAtADoubtfulSource(t *testing.T) {
	s := newShop(t)
	scheduled := []string{"--sync", "--from", "1970", "--to", "now"}
	expect := func(name string, want totals) {
		t.Helper()
		if got := s.totals(name); !maps.Equal(got, want) {
			t.Errorf("%s has %v, want %v", name, got, want)
		}
	}
	const berlin = "date,shop,m\n2025-01-01,berlin,10\n2025-01-01,berlin,20\n"
	s.imports(berlin, cli.ExitOK, scheduled...)
	s.imports("date,shop,m\n2025-01-01,paris,1\n", cli.ExitOK, scheduled...)
	for _, stray := range []string{"2025-01-01,,40\n", "2025-01-01,Berlin,40\n"} {
		code, stderr := s.run(append([]string{"import", s.save("berlin.csv", berlin+stray)}, scheduled...)...)
		if code != cli.ExitUsage || !strings.Contains(stderr, "--source shop") {
			t.Errorf("with %q: exit code %d, want a stop that offers --source shop\n%s", stray, code, stderr)
		}
	}
	s.imports(berlin+"2025-01-01,,40\n", cli.ExitOK, append(scheduled, "--source", "shop")...)
	expect("m", totals{" 2025-01-01": {4, 7100}})

	// In the export of all shops, a row may move to another shop, or leave one that has further rows.
	s.imports("date,shop,n\n2025-01-01,a,1\n2025-01-01,b,2\n2025-01-01,b,4\n2025-01-01,c,8\n", cli.ExitOK)
	s.imports("date,shop,n\n2025-01-01,a,1\n2025-01-01,b,2\n2025-01-01,a,8\n", cli.ExitOK, scheduled...)
	expect("n", totals{" 2025-01-01": {3, 1100}})

	s.run("write", "live=5", "--time", "2025-01-02")
	s.imports("date,host,live\n2025-01-01,a,1\n", cli.ExitUsage, scheduled...)
	expect("live", totals{" 2025-01-02": {1, 500}})

	// The last pending amount is paid.
	s.imports("date,pending,paid\n2025-01-01,5.5,\n2025-01-02,,7.5\n", cli.ExitOK)
	const settled = "date,pending,paid\n2025-01-01,,5.5\n2025-01-02,,7.5\n"
	s.imports(settled, cli.ExitUsage, scheduled...)
	s.imports(settled, cli.ExitUsage, append(scheduled, "--value", "pending", "--value", "paid")...)
	s.run("rm", "pending", "--yes")
	s.imports(settled, cli.ExitOK, scheduled...)
	expect("paid", totals{" 2025-01-01": {1, 550}, " 2025-01-02": {1, 750}})
}

// TestRenamedShopCountsOnce repeats an import with IDs after the value of a named tag was corrected.
func TestRenamedShopCountsOnce(t *testing.T) {
	s := newShop(t)
	const orders = "order,date,shop,%s\n1,2025-09-01,%s,10\n2,2025-09-02,Berlin,20\n3,2025-09-03,%[2]s,30\n"
	flags := []string{"--id", "order", "--tag", "shop"}
	for i, want := range [][2]int{{3, 6000}, {5, 10000}} {
		metric := fmt.Sprint("sales", i)
		s.imports(fmt.Sprintf(orders, metric, "Rom"), cli.ExitOK, flags...)
		s.followAll(s.imports(fmt.Sprintf(orders, metric, "Rome"), cli.ExitUsage, flags...)[i:i+1], 1, metric, want)
	}
}

// TestCorrectedShopCountsOnce repeats the README's import after one order has been assigned to the other shop.
func TestCorrectedShopCountsOnce(t *testing.T) {
	s := newShop(t)
	const orders = "order,date,shop,%s\n1,2025-09-05,%s,10\n2,2025-09-18,Rome,20\n3,2025-09-30,Berlin,30\n"
	flags := []string{"--id", "order", "--tag", "shop"}
	for i, want := range [][2]int{{3, 6000}, {4, 7000}} {
		metric := fmt.Sprint("sales", i)
		s.imports(fmt.Sprintf(orders, metric, "Berlin"), cli.ExitOK, flags...)
		s.followAll(s.imports(fmt.Sprintf(orders, metric, "Rome"), cli.ExitUsage, flags...)[i:i+1], 1, metric, want)
	}
}

// TestOtherTimeColumnCountsOnce has an export whose last order lacks the time by which the others are stored.
func TestOtherTimeColumnCountsOnce(t *testing.T) {
	s := newShop(t)
	const header = "Fulfilled at,Total,Created at\n"
	const fulfilled = "2025-03-09 16:00,20.5,2025-03-02 09:00\n2025-03-08 15:00,10.5,2025-03-01 09:00\n"
	s.imports(header+fulfilled, cli.ExitOK)
	commands := s.imports(header+",30.5,2025-03-03 09:00\n"+fulfilled, cli.ExitUsage)
	s.followAll(commands, 1, "Total", [2]int{3, 6150})
	// Now that the rows are stored by the other column, nothing must be deleted.
	if commands = s.imports(
		header+",30.5,2025-03-03 09:00\n"+fulfilled,
		cli.ExitUsage,
	); len(
		having(commands, " rm "),
	) > 0 {
		t.Errorf("printed %q, want no deletion", commands)
	}
}
