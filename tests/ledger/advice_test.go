package ledger

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
)

// command is one that an import has printed.
type command struct{ meaning, line string }

var (
	advice    = regexp.MustCompile(`(?m)^(.*):\n  (raftmetrics .*)$`)
	shellWord = regexp.MustCompile(`'[^']*'|\S+`)
)

// printed returns the commands that may be repeated.
func printed(output string) []command {
	return slices.DeleteFunc(allPrinted(output), func(c command) bool { return strings.Contains(c.line, "--again") })
}

// having returns the commands with a text.
func having(commands []command, text string) []command {
	return slices.DeleteFunc(slices.Clone(commands), func(c command) bool { return !strings.Contains(c.line, text) })
}

func allPrinted(output string) (commands []command) {
	for _, m := range advice.FindAllStringSubmatch(output, -1) {
		commands = append(commands, command{meaning: m[1], line: m[2]})
	}
	return commands
}

// steps returns the arguments of each call of the program.
func (c command) steps() (steps [][]string) {
	for step := range strings.SplitSeq(c.line, " && ") {
		words := shellWord.FindAllString(step, -1)[1:]
		for i := range words {
			words[i] = strings.Trim(words[i], "'")
		}
		steps = append(steps, words)
	}
	return steps
}

// follow runs a printed command, and confirms its deletion.
func (s *shop) follow(c command) (code int, stderr string) {
	s.t.Helper()
	if strings.Contains(c.line, "--yes") {
		s.t.Errorf("%s deletes unasked", c.line)
	}
	for _, args := range c.steps() {
		if args[0] == "rm" {
			args = append(args, "--yes")
		}
		if code, stderr = s.run(args...); code != cli.ExitOK {
			break
		}
	}
	return code, stderr
}

// imports imports a table, and returns the printed commands.
func (s *shop) imports(content string, wantCode int, flags ...string) []command {
	s.t.Helper()
	code, stderr := s.run(append([]string{"import", s.save("table.csv", content)}, flags...)...)
	if code != wantCode {
		s.t.Fatalf("%q: exit code %d, want %d\n%s", flags, code, wantCode, stderr)
	}
	return printed(stderr + s.stdout.String())
}

// sum returns the count and the cents of all customers and days.
func (t totals) sum() (all [2]int) {
	for _, total := range t {
		all = [2]int{all[0] + total[0], all[1] + total[1]}
	}
	return all
}

// followAll runs each command twice, and expects a count and a sum of cents after each run.
func (s *shop) followAll(commands []command, wantCommands int, metric string, want [2]int) {
	s.t.Helper()
	if len(commands) != wantCommands {
		s.t.Fatalf("%s: printed %q, want %d commands", metric, commands, wantCommands)
	}
	for i := range 2 * len(commands) {
		code, stderr := s.follow(commands[i/2])
		if got := s.totals(metric).sum(); code != cli.ExitOK || got != want {
			s.t.Fatalf("%s: exit code %d and %v, want %v\n%s", commands[i/2].line, code, got, want, stderr)
		}
	}
}

// TestOtherTagsConserveMoney imports a ledger without its IDs, then with other tag columns, and follows the advice.
func TestOtherTagsConserveMoney(t *testing.T) {
	s := newShop(t)
	for _, seed := range s.seeds(ledgers / 3) {
		l, name := newLedger(seed), fmt.Sprint("retagged_", seed)
		l.others = nil
		content := l.file(l.orders, 1)
		flags := []string{"--metric", name, "--value", "amount", "--time", l.timeName}
		if l.has["zone"] {
			flags = append(flags, "--time-zone", "America/Los_Angeles")
		}
		s.imports(content, cli.ExitOK, slices.Concat(flags, []string{"--tag", "customer"})...)
		other := pick(l.random, []string{"--tag", "id"}, []string{"--tag", "id", "--tag", "customer", "--replace"})
		commands := s.imports(content, cli.ExitUsage, slices.Concat(flags, other)...)
		if commands = append(having(commands, "--sync"), having(commands, " rm ")...); len(commands) != 1 {
			t.Errorf("seed %d: printed %q, want one command that supersedes the stored rows", seed, commands)
		}
		for _, c := range commands {
			if code, stderr := s.follow(c); code != cli.ExitOK || s.totals(name).sum() != l.totals().sum() {
				t.Errorf("seed %d: %s has changed the totals, or failed\n%s", seed, c.line, stderr)
			}
		}
	}
}

// TestAdviceCountsChangedEventsOnce repeats each printed command with a later export, in which the status has changed.
func TestAdviceCountsChangedEventsOnce(t *testing.T) {
	s := newShop(t)
	const orders = "id,date,customer,status,amount\n1,2025-10-20,4711,%[1]s,50\n2,2025-10-21,4711,%[1]s,30\n"
	want := [2]int{2, 8000}
	for i, metric := range []string{"summed", "skipped"} {
		flags := []string{"--id", "id", "--value", "amount", "--metric", metric}
		first := s.imports(fmt.Sprintf(orders, "open"), cli.ExitUsage, flags...)[i : i+1]
		s.followAll(first, 1, metric, want)

		s.save("table.csv", fmt.Sprintf(orders, "paid"))
		code, stderr := s.follow(first[0])
		choices := printed(stderr)
		if code != cli.ExitUsage || len(choices) != 2 {
			t.Fatalf("%s: exit code %d, want a stop with two choices\n%s", first[0].line, code, stderr)
		}
		s.followAll(choices[:1], 1, metric, want)

		// Another shop's orders have the same IDs.
		s.save("table.csv", fmt.Sprintf(orders, "south"))
		s.followAll(choices[1:], 1, metric, [2]int{4, 16000})
	}
}

// TestAdviceTellsShopsApartAndNotStatuses follows the advice for another shop's orders, whose status changes later.
func TestAdviceTellsShopsApartAndNotStatuses(t *testing.T) {
	s := newShop(t)
	const orders = "id,date,customer,Shop,Status,amount\n1,2025-10-20,acme,%s,%s,50\n"
	flags := []string{"--id", "id", "--value", "amount", "--metric", "m"}
	s.imports(fmt.Sprintf(orders, "north", "paid"), cli.ExitOK, flags...)
	choices := s.imports(fmt.Sprintf(orders, "south", "open"), cli.ExitUsage, flags...)
	byShop := having(choices, "--source Shop")
	want := [2]int{2, 10000}
	s.followAll(byShop, 1, "m", want)

	s.save("table.csv", fmt.Sprintf(orders, "south", "paid"))
	code, stderr := s.follow(byShop[0])
	if code != cli.ExitUsage {
		t.Fatalf("%s: exit code %d, want a stop\n%s", byShop[0].line, code, stderr)
	}
	s.followAll(printed(stderr)[:1], 1, "m", want)

	// The flags name columns in any case, and only --tag adds a constant.
	typed := slices.Concat(flags, []string{"--tag", "shop", "--tag", "customer", "--changing-tag"})
	s.imports(fmt.Sprintf(orders, "south", "sent"), cli.ExitUsage, append(typed, "status")...)
	s.imports(fmt.Sprintf(orders, "south", "sent"), cli.ExitUsage, append(typed, "Status=sent")...)
}

// TestAdviceKeepsTheIdentityOfEvents has the IDs in their default column, so no flag says that the rows are events.
func TestAdviceKeepsTheIdentityOfEvents(t *testing.T) {
	s := newShop(t)
	const orders = "__id__,date,customer,status,amount\n1,2025-10-20,4711,%[1]s,50\n2,2025-10-21,4711,%[1]s,30\n"
	want := [2]int{2, 8000}
	first := s.imports(fmt.Sprintf(orders, "open"), cli.ExitUsage, "--value", "amount", "--metric", "m")[:1]
	s.followAll(first, 1, "m", want)
	s.save("table.csv", fmt.Sprintf(orders, "paid"))
	code, stderr := s.follow(first[0])
	if code != cli.ExitUsage {
		t.Fatalf("%s: exit code %d, want a stop\n%s", first[0].line, code, stderr)
	}
	s.followAll(printed(stderr)[:1], 1, "m", want)
}

// TestAdviceTellsShopsApartOnOtherDays has a second shop whose orders have the IDs of the first one's, on other days.
func TestAdviceTellsShopsApartOnOtherDays(t *testing.T) {
	s := newShop(t)
	const orders = "id,date,customer,shop,status,amount\n1,2025-10-2%d,acme,%s,%s,50\n2,2025-10-2%d,acme,%[2]s,paid,30\n"
	flags := []string{"--id", "id", "--value", "amount", "--metric", "m"}
	s.imports(fmt.Sprintf(orders, 0, "north", "open", 1), cli.ExitOK, flags...)
	byShop := s.imports(fmt.Sprintf(orders, 1, "south", "open", 0), cli.ExitUsage, flags...)[:1]
	want := [2]int{4, 16000}
	s.followAll(byShop, 1, "m", want)

	s.save("table.csv", fmt.Sprintf(orders, 1, "south", "paid", 0))
	_, stderr := s.follow(byShop[0])
	s.followAll(printed(stderr)[:1], 1, "m", want)
}

// TestChangedRowsWithoutIDsCountOnce imports later exports of orders whose IDs are a tag, or are shared by items.
func TestChangedRowsWithoutIDsCountOnce(t *testing.T) {
	s := newShop(t)
	const header = "order_id,date,customer,status,amount\n"
	const items = header + "1,2025-10-20,acme,%[1]s,10\n1,2025-10-20,acme,%[1]s,15\n2,2025-10-21,bolt,paid,20\n"
	want := [2]int{3, 4500}
	first := s.imports(fmt.Sprintf(items, "open"), cli.ExitUsage, "--id", "order_id", "--metric", "items", "--add")
	s.followAll(first, 1, "items", want)
	s.save("table.csv", fmt.Sprintf(items, "paid"))
	_, stderr := s.follow(first[0])
	s.followAll(having(printed(stderr), "--sync"), 1, "items", want)

	const orders = header + "1,2025-10-20,acme,%[1]s,10\n2,2025-10-21,acme,%[1]s,15\n"
	s.imports(fmt.Sprintf(orders, "open"), cli.ExitOK, "--metric", "all")
	commands := s.imports(fmt.Sprintf(orders, "paid"), cli.ExitUsage, "--metric", "all")
	s.followAll(having(commands, "--sync"), 1, "all", [2]int{2, 2500})

	// A column that changes is not offered as that of a source.
	stages := strings.Replace(orders, "status", "stage", 1)
	flags := []string{"--metric", "deals", "--tag", "customer", "--changing-tag", "stage", "--value", "amount"}
	s.imports(fmt.Sprintf(stages, "lead"), cli.ExitOK, flags...)
	s.followAll(s.imports(fmt.Sprintf(stages, "won"), cli.ExitUsage, flags...)[:1], 1, "deals", [2]int{2, 2500})
	s.imports(fmt.Sprintf(stages, "lost"), cli.ExitUsage, flags...)

	// The same without --id, after an import with it, gets no command for the same events.
	s.imports(fmt.Sprintf(orders, "open"), cli.ExitOK, "--metric", "events", "--id", "order_id")
	for _, status := range []string{"open", "paid"} {
		code, stderr := s.run("import", s.save("table.csv", fmt.Sprintf(orders, status)), "--metric", "events")
		if code != cli.ExitUsage || !strings.Contains(stderr, "IDs with --id") || strings.Contains(stderr, "--sync") {
			t.Errorf("%s: exit code %d\n%s", status, code, stderr)
		}
	}
}

// TestFilesForEachStatusAreNoChanges has two growing logs whose rows agree in time and value.
func TestFilesForEachStatusAreNoChanges(t *testing.T) {
	s := newShop(t)
	log := func(status string, days ...int) string {
		var text strings.Builder
		text.WriteString("date,customer,status,m\n")
		for _, day := range days {
			fmt.Fprintf(&text, "2025-10-%d,acme,%s,1\n", day, status)
		}
		return text.String()
	}
	s.imports(log("failed", 21, 22), cli.ExitOK, "--source", "status")
	s.imports(log("ok", 20, 21, 22, 23), cli.ExitOK, "--source", "status")
	s.imports(log("ok", 20, 21, 22, 23, 24), cli.ExitOK, "--source", "status")
	s.imports(log("failed", 21, 22, 24), cli.ExitOK, "--source", "status")
	if got, want := s.totals("m")["acme 2025-10-24"], [2]int{2, 200}; got != want {
		t.Errorf("the last day has %v, want %v", got, want)
	}
}

// bill returns 20 rows worth 50, whose accounts are numbers but for one.
func bill(metric string) string {
	var text strings.Builder
	text.WriteString("date,customer,SubAccountId," + metric + "\n10/12/2025,acme,main,2.50\n")
	for i := range 19 {
		fmt.Fprintf(&text, "10/%02d/2025,acme,%d,2.50\n", 1+i%12, 700+i/12)
	}
	return text.String()
}

func TestAdviceAfterAnImport(t *testing.T) {
	s := newShop(t)
	flags := func(metric string, more ...string) []string {
		return append(more, "--value", metric, "--time-format", "mdy")
	}
	s.followAll(s.imports(bill("cost"), cli.ExitOK, flags("cost")...), 1, "cost", [2]int{20, 5000})

	// A second shop has equal rows, and keeps them.
	s.imports(bill("shops"), cli.ExitOK, flags("shops")...)
	s.followAll(s.imports(bill("shops"), cli.ExitOK, flags("shops", "--tag", "shop=south", "--source", "shop")...),
		1, "shops", [2]int{40, 10000})
	// No tag selects only the first shop, so no command may delete.
	if commands := having(s.imports(bill("shops"), cli.ExitUsage, flags("shops")...), " rm "); len(commands) > 0 {
		t.Errorf("printed %q, which would delete the other shop", commands)
	}
	s.imports("date,customer,mixed\n2025-10-05,acme,7\n", cli.ExitOK)
	if commands := s.imports(bill("mixed"), cli.ExitOK, flags("mixed", "--add")...); len(commands) > 0 {
		t.Errorf("printed %q, which would delete the row of another file", commands)
	}
	if commands := s.imports(bill("twice"), cli.ExitOK, flags("twice", "--again")...); len(commands) > 0 {
		t.Errorf("printed %q after appending", commands)
	}

	const events = "date,order,paid\n2025-10-01,a1,1.5\n2025-10-02,a2,2.5\n"
	s.imports(events, cli.ExitOK)
	s.followAll(s.imports(events, cli.ExitUsage, "--id", "order")[:1], 1, "paid", [2]int{2, 400})

	const orders = "Ordered,Shipped,net (€),tax\n2025-10-01,2025-10-03,1.5,0.5\n2025-10-01,2025-10-04,2.5,0.5\n"
	s.followAll(s.imports(orders, cli.ExitUsage)[:1], 1, "tax", [2]int{2, 100})
	s.followAll(s.imports("time,a,b\n2025-10-01,1,2\n", cli.ExitOK, "--value", "a"), 1, "b", [2]int{1, 200})
}

func TestOneCommandSettlesAStop(t *testing.T) {
	s := newShop(t)
	stop := func(content string) []command {
		t.Helper()
		return s.imports(strings.ReplaceAll(content, "|", "\n"), cli.ExitUsage)
	}
	s.followAll(stop(bill("cost"))[1:], 1, "cost", [2]int{20, 5000})
	s.followAll(stop("Country,Year,Value|Peru,1998,19000000|Peru,1999,20010203|Peru,2000,21999999"),
		1, "table", [2]int{3, 6101020200})
	s.followAll(stop("Meter,555,|Start,2025-10-13,|Start,Usage,Unit|2025-10-13 10:00,0.5,kWh"),
		1, "Usage", [2]int{1, 50})
	s.followAll(stop("# host;time;CPU;user|a;2025-10-13;-1;2.5|# host;time;forks;switches|a;2025-10-13;4.5;900.5"),
		2, "user", [2]int{1, 250})

	zoned := stop("time,timezone,sensor,w|2025-10-01 10:00,Asia/Tokyo,1,0.5|2025-10-01 11:00,Asia/Tokyo,2,1.5")
	s.followAll(zoned[:1], 1, "w", [2]int{2, 200})
	if !strings.Contains(zoned[0].line, "--time-zone Asia/Tokyo") {
		t.Errorf("%s leaves the zone open", zoned[0].line)
	}

	s.imports("time,index,name,load\n2025-10-01,0,A,4.5\n2025-10-02,0,A,5.5\n", cli.ExitOK)
	gpus := stop("time,index,name,load|2025-10-03,0,A,9.5|2025-10-03,1,A,0|2025-10-04,0,A,9.5|2025-10-04,1,A,0")
	s.followAll(gpus, 1, "load", [2]int{6, 2900})
	if summary := s.stdout.String(); !strings.Contains(summary, "tags: index, name") {
		t.Errorf("%s has merged series: %s", gpus[0].line, summary)
	}
}

// TestRevisedRowsCountOnce imports a bill, and then an export with a further column and other costs in its last days.
func TestRevisedRowsCountOnce(t *testing.T) {
	s := newShop(t)
	var first, later strings.Builder
	for day := 1; day <= 20; day++ {
		fmt.Fprintf(&first, "\n2025-10-%02d,storage,%d", day, 10+day)
		fmt.Fprintf(&later, "\n2025-10-%02d,storage,red,%d", day, 10+day+5*(day/18))
	}
	s.imports("day,service,cost"+first.String(), cli.ExitOK)
	s.followAll(s.imports("day,service,owner,cost"+later.String(), cli.ExitUsage)[:1], 1, "cost", [2]int{20, 42500})
}

// TestUntidyTables follows the advice for a row of totals, error messages, a split meter and a zone in a name.
func TestUntidyTables(t *testing.T) {
	s := newShop(t)
	imports := func(content string, wantCode int) []command {
		t.Helper()
		return s.imports(strings.ReplaceAll(content, "|", "\n"), wantCode)
	}
	s.followAll(imports("Service,EC2,S3|Service total,7.5,0|2025-10-01,3.5,0|2025-10-02,4,0", cli.ExitUsage),
		1, "EC2", [2]int{2, 750})
	s.followAll(imports("time,ping|no answer|2025-10-01,20|no answer, again|2025-10-02,21", cli.ExitUsage),
		1, "ping", [2]int{2, 4100})

	var meter strings.Builder
	for month := range 12 {
		fmt.Fprintf(&meter, "|2025-%02d-15,%d,%s", month+1, 300*month, either(month%3 == 1, "Estimated", "Actual"))
	}
	s.followAll(imports("date,kwh,type"+meter.String(), cli.ExitUsage)[:1], 1, "kwh", [2]int{12, 1_980_000})
	if s.run("query", "kwh", "--agg", "increase", "-o", "csv"); !strings.Contains(s.stdout.String(), "3300") {
		t.Errorf("the increase is %s, want 3300", &s.stdout)
	}

	s.followAll(imports("MTU (CET/CEST),price|15.01.2025 00:30,1|15.01.2025 01:30,2", cli.ExitUsage)[:1],
		1, "price", [2]int{2, 300})

	depths := imports("Site,North,South|Daily mean,10 cm,20 cm|2025-10-01,3.5,1|2025-10-02,4,2", cli.ExitUsage)
	if len(depths) == 0 || !strings.Contains(depths[len(depths)-1].line, "--time 'Daily mean'") {
		t.Errorf("printed %q, want a command that keeps the header", depths)
	}
}

// TestLogWithoutHeader follows the printed command, and repeats it when the log has grown.
func TestLogWithoutHeader(t *testing.T) {
	s := newShop(t)
	const log = "2025-10-01 10:00,20.5\nsensor failed\n2025-10-01 10:05,21\n"
	s.followAll(s.imports(log, cli.ExitUsage), 1, "table_value", [2]int{2, 4150})
	s.followAll(s.imports(log+"2025-10-01 10:10,22\n", cli.ExitUsage), 1, "table_value", [2]int{3, 6350})

	_, stderr := s.run("import", s.save("north.csv", "2025-10-01,1,7"), s.save("south.csv", "2025-10-01,2,8"))
	commands := printed(stderr)
	if len(commands) != 2 || !strings.Contains(commands[1].line, "file={file}") {
		t.Fatalf("printed %q, want a command for one log, and one for two", commands)
	}
	s.followAll(commands[1:], 1, "north_2", [2]int{2, 300})
}

// TestForgottenZone imports a longer export without the zone with which the first one is stored.
func TestForgottenZone(t *testing.T) {
	s := newShop(t)
	export := func(name string, hours, period int) string {
		var text strings.Builder
		for hour := range hours {
			fmt.Fprintf(&text, "\n2025-01-15 %02d:30,%d", hour, hour%period)
		}
		return "Time (CET)," + name + text.String()
	}
	s.imports(export("local", 6, 24), cli.ExitOK, "--time-zone", "Europe/Berlin")
	s.followAll(s.imports(export("local", 9, 24), cli.ExitUsage)[:1], 1, "local", [2]int{9, 3600})

	// The first import lacks the zone. Each command counts the rows once.
	for i, name := range []string{"kept", "corrected"} {
		s.imports(export(name, 9, 24), cli.ExitOK, "--time-zone", "UTC")
		commands := s.imports(export(name, 9, 24), cli.ExitUsage, "--time-zone", "Europe/Berlin")
		s.followAll(commands[i:i+1], 1, name, [2]int{9, 3600})
	}
	for _, period := range []int{24, 3, 1} {
		s.imports(export(fmt.Sprint("utc", period), 6, period), cli.ExitOK, "--time-zone", "UTC")
		s.imports(export(fmt.Sprint("utc", period), 9, period), cli.ExitOK, "--time-zone", "UTC")
	}
}

// TestOverlapsStop follows each command for files that overlap, and for a value that differs from the stored one.
func TestOverlapsStop(t *testing.T) {
	s := newShop(t)
	f := func(name, stored string, files []string, want ...[2]int) {
		t.Helper()
		for i := range want {
			name := fmt.Sprint(name, i)
			table := func(rows string) string { return "date," + name + strings.ReplaceAll(" "+rows, " ", "\n2025-01-") }
			if stored != "" {
				s.imports(table(stored), cli.ExitOK)
			}
			args := []string{"import"}
			for j, rows := range files {
				args = append(args, s.save(fmt.Sprint("part", j, ".csv"), table(rows)))
			}
			code, stderr := s.run(args...)
			if commands := printed(stderr); code != cli.ExitUsage || len(commands) != len(want) {
				t.Fatalf("exit code %d, want a stop with %d commands\n%s", code, len(want), stderr)
			}
			s.followAll(printed(stderr)[i:i+1], 1, name, want[i])
		}
	}
	f("common", "", []string{"01,1 02,2", "02,2 03,4"}, [2]int{3, 700}, [2]int{4, 900}, [2]int{4, 900})
	f("revised", "01,1 02,2", []string{"01,1 02,3 03,4"},
		[2]int{3, 800}, [2]int{3, 800}, [2]int{5, 1100}, [2]int{4, 1000})
	f("both", "", []string{"01,1 02,2", "01,1 02,3"}, [2]int{2, 400}, [2]int{3, 600}, [2]int{4, 700}, [2]int{4, 700})
}

// TestScheduledImportsKeepTheirFlag imports a growing file, and further events of its days.
func TestScheduledImportsKeepTheirFlag(t *testing.T) {
	s := newShop(t)
	growing := "date,m"
	s.imports("date,m\n2025-01-01,100", cli.ExitOK)
	commands := s.imports(growing+"\n2025-01-01,1", cli.ExitUsage, "--dry-run")
	if len(having(commands, "--add")) != 1 {
		t.Fatalf("printed %q, want --add", commands)
	}
	for i := range 4 {
		growing += fmt.Sprintf("\n2025-01-%02d,1", 1+i/2)
		s.imports(growing, cli.ExitOK, "--add")
		s.imports(fmt.Sprint("date,m\n2025-01-01,", 10+i), cli.ExitOK, "--add")
	}
	if got, want := s.totals(
		"m",
	), (totals{" 2025-01-01": {7, 14800}, " 2025-01-02": {2, 200}}); !maps.Equal(
		got,
		want,
	) {
		t.Errorf("got %v, want %v", got, want)
	}
}
