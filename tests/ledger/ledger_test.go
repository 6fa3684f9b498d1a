package ledger

import (
	"flag"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
)

var showsWarnings = flag.Bool("warnings", false, "log the commands of the ledgers with warnings or stops")

const ledgers = 30

// verdict is what became of a ledger.
type verdict string

const (
	right     verdict = "right at once"
	warned    verdict = "warned"
	stopped   verdict = "stopped, and right with the printed command"
	unsettled verdict = "stopped without a command that settles it"
	wrong     verdict = "wrong in silence"
)

func TestImportsConserveMoney(t *testing.T) {
	s, counts := newShop(t), map[verdict]int{}
	seeds := s.seeds(ledgers)
	for _, seed := range seeds {
		b := &bookkeeper{shop: s, ledger: newLedger(seed), metric: fmt.Sprint("ledger_", seed)}
		v := b.importAll()
		counts[v]++
		if (v == warned || v == stopped) && *showsWarnings {
			t.Logf("seed %d: %s; traits: %s\n%s", seed, v, strings.Join(b.ledger.traits(), ", "), &b.log)
		}
		if v == wrong || v == unsettled {
			t.Errorf("seed %d: %s; traits: %s\n%s", seed, v, strings.Join(b.ledger.traits(), ", "), &b.log)
		}
	}
	for _, v := range []verdict{right, warned, stopped, unsettled, wrong} {
		t.Logf("%s: %d (%.1f %%)", v, counts[v], 100*float64(counts[v])/float64(len(seeds)))
	}
	// Among a few random ledgers, the share depends on the traits that were drawn.
	isRepresentative := !s.hasOtherLedgers || len(seeds) >= 10*ledgers
	if isRepresentative && 4*counts[right] < 3*len(seeds) {
		t.Errorf("only %d of %d ledgers are right at once, want three quarters", counts[right], len(seeds))
	}
}

// bookkeeper imports the exports of one ledger, and follows the advice of a command that stops.
type bookkeeper struct {
	*shop
	ledger *ledger
	metric string

	log                   strings.Builder
	hasWarned, hasStopped bool
	isOtherShop           bool // the running import is that of the second shop
}

func (b *bookkeeper) importAll() verdict {
	var batches [][]string
	for i, content := range b.ledger.exports() {
		path := b.save(fmt.Sprintf("export %d.csv", i), content)
		if i > 0 && b.ledger.has["one command"] {
			batches[0] = append(batches[0], path)
		} else {
			batches = append(batches, []string{path})
		}
	}
	for _, paths := range batches {
		if !b.settle(slices.Concat([]string{"import"}, paths, b.ledger.flags(b.metric)), 4) {
			return unsettled
		}
	}
	if b.ledger.has["two shops"] && !b.importOtherShop() {
		return unsettled
	}
	isRight := maps.Equal(b.totals(b.metric), b.ledger.totals())
	switch {
	case b.hasWarned && isRight:
		return warned
	case b.hasStopped && isRight:
		return stopped
	case b.hasStopped:
		return unsettled
	case isRight:
		return right
	}
	return wrong
}

func (b *bookkeeper) importOtherShop() bool {
	b.isOtherShop = true
	args := append([]string{"import", b.save("south.csv", b.ledger.file(b.ledger.others, 0))},
		b.ledger.flags(b.metric)...)
	if b.ledger.has["--move"] {
		args = append(args, "--move")
	}
	return b.settle(args, 4)
}

// routine matches the lines that warn of nothing: the progress, and what --replace says of every new row.
var routine = regexp.MustCompile(`(?m)^(import /|no stored sample has the series).*\n`)

// settle runs a command, and after a stop the commands that it has printed. It reports whether they have succeeded.
func (b *bookkeeper) settle(args []string, stopsLeft int) bool {
	before := b.totals(b.metric)
	code, stderr := b.run(args...)
	fmt.Fprintf(&b.log, "%q: exit code %d\n%s", args, code, stderr)
	if code == cli.ExitOK {
		b.hasWarned = b.hasWarned || routine.ReplaceAllString(stderr, "") != ""
		return true
	}
	b.hasStopped = true
	_, stop, _ := strings.Cut(stderr, "raftmetrics: ")
	next := b.choose(stop)
	if code != cli.ExitUsage || !maps.Equal(b.totals(b.metric), before) || len(next) == 0 || stopsLeft == 0 {
		return false
	}
	// The owner knows that the orders of one shop are the same, and deletes the stored one that the stop shows.
	if m := unproven.FindStringSubmatch(stop); m != nil && !b.isOtherShop && !strings.Contains(stop, "to keep the") {
		code, _ := b.run("rm", b.metric, "--id", m[2], "--from", m[1], "--to", m[1], "--yes")
		return code == cli.ExitOK && b.settle(args, stopsLeft)
	}
	return !slices.ContainsFunc(next, func(args []string) bool { return !b.settle(args, stopsLeft-1) })
}

var unproven = regexp.MustCompile(`(?s)  stored: .*? at (\S+) is \S+ with the ID "(\d+)".* with rm --id`)

// choose returns the commands of the first printed choice, unless the owner knows that another one is right.
func (b *bookkeeper) choose(stop string) (commands [][]string) {
	choices := printed(stop)
	fit := func(c command) int {
		return strings.Count(c.meaning, "for 2025-10") + strings.Count(c.meaning, `if "amount" has`) +
			strings.Count(
				c.meaning,
				`"amount" is a quantity`,
			) + strings.Count(c.meaning, `if "`+b.ledger.timeName+`" is the time`)
	}
	for _, c := range choices {
		if c.meaning == slices.MaxFunc(choices, func(a, b command) int { return fit(a) - fit(b) }).meaning {
			commands = append(commands, c.steps()...)
		}
	}
	return commands
}

// TestMoveLeavesOneEvent moves an event to a series with a further tag, beside another shop's event with its ID.
func TestMoveLeavesOneEvent(t *testing.T) {
	s := newShop(t)
	f := func(content, flags string, wantCode, wantEvents int) {
		t.Helper()
		args := append([]string{"import", s.save("orders.csv", content), "--id", "id"}, strings.Fields(flags)...)
		code, stderr := s.run(args...)
		if got := s.totals("m")["acme 2025-10-20"][0]; code != wantCode || got != wantEvents {
			t.Errorf(
				"%s: exit code %d and %d events, want %d and %d\n%s",
				flags,
				code,
				got,
				wantCode,
				wantEvents,
				stderr,
			)
		}
	}
	const plain = "id,date,customer,m\n1001,2025-10-20,acme,5\n"
	const paid = "id,date,customer,status,m\n1001,2025-10-20,acme,paid,5\n"
	f(plain, "--tag shop=a", 0, 1)
	f(plain, "--tag shop=b", 0, 2)
	f(paid, "--tag shop=a --replace", 2, 2)
	f(paid, "--tag shop=a --move --dry-run", 0, 2)
	f(paid, "--tag shop=a --again", 0, 3) // as after a move that was killed between its steps
	f(paid, "--tag shop=a --move", 0, 2)
	f(paid, "--tag shop=a --move", 0, 2)
	f(plain, "--tag shop=a --move", 0, 2)
	f(plain, "--tag shop=b", 0, 2)
}

// TestMoveKeepsOtherEvents imports rows with the ID and date of a stored event, which nothing shows them to be.
func TestMoveKeepsOtherEvents(t *testing.T) {
	s := newShop(t)
	f := func(name, rows, flags string, wantCode, wantEvents, wantSum int) {
		t.Helper()
		content := "id,kind,amount,customer,date\n" + strings.ReplaceAll(rows+" ", " ", ",acme,2025-10-20\n")
		args := []string{"import", s.save("orders.csv", content), "--id", "id", "--metric", name, "--value", "amount"}
		code, stderr := s.run(append(args, strings.Fields(flags)...)...)
		got, want := s.totals(name)["acme 2025-10-20"], [2]int{wantEvents, 100 * wantSum}
		if code != wantCode || got != want || (flags == "" && strings.Contains(stderr, "--move")) {
			t.Errorf("%s %s: exit code %d and %v, want %d and %v\n%s", rows, flags, code, got, wantCode, want, stderr)
		}
	}
	for _, second := range [][2]string{{"refund", "1001,refund,-50"}, {"shops", "1001,south,70"}} {
		name, row := second[0], second[1]
		f(name, "1001,north,50", "", 0, 1, 50)
		for _, flags := range []string{"", "--move", "--move --replace"} {
			f(name, row, flags, 2, 1, 50)
		}
	}
	f("shops", "1001,south,70", "--tag kind --tag customer --move", 0, 2, 120)
	f("shops", "1001,south,70", "--move", 2, 2, 120)

	f("price", "1001,north,50 1002,north,30", "", 0, 2, 80)
	f("price", "1001,south,50", "", 2, 2, 80)
	f("price", "1001,south,50", "--move", 2, 2, 80)

	// The status of two orders has changed, and the amount of one.
	f("both", "1001,open,50 1002,open,30", "", 0, 2, 80)
	f("both", "1001,paid,45 1002,paid,30", "--move", 2, 2, 80)
	s.run("rm", "both", "--id", "1001", "--from", "2025-10-20", "--to", "2025-10-20", "--yes")
	f("both", "1001,paid,45 1002,paid,30", "--move", 0, 2, 75)
}

func TestMoveRemovesNothingAfterARejection(t *testing.T) {
	s := newShop(t, "SERIES_PER_METRIC_MAX=2")
	export := func(status func(order int) int) string {
		var text strings.Builder
		text.WriteString("id,date,customer,status,m\n")
		for order := range 30 {
			fmt.Fprintf(&text, "%d,2025-10-20,acme,s%d,1\n", order, status(order))
		}
		return s.save("orders.csv", text.String())
	}
	s.run("import", export(func(int) int { return 99 }), "--id", "id")
	code, stderr := s.run("import", export(func(order int) int { return order }), "--id", "id", "--move")
	got := s.totals("m")["acme 2025-10-20"][0]
	if code != cli.ExitFailed || got < 30 || !strings.Contains(stderr, "none was removed") {
		t.Errorf("exit code %d and %d events, want a failure that loses none of 30\n%s", code, got, stderr)
	}
}
