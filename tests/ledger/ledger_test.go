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

var (
	ledgers       = flag.Int("ledgers", 30, "how many ledgers to import")
	showsWarnings = flag.Bool("warnings", false, "log the commands of the ledgers with warnings")
	firstSeed     = flag.Uint64("seed", 1, "of the first ledger; the others have the next numbers")
)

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
	for i := range uint64(*ledgers) {
		seed := *firstSeed + i
		b := &bookkeeper{shop: s, ledger: newLedger(seed), metric: fmt.Sprint("ledger_", seed)}
		v := b.importAll()
		counts[v]++
		if v == warned && *showsWarnings {
			t.Logf("-seed %d: %s", seed, &b.log)
		}
		if v == wrong || v == unsettled {
			t.Errorf("-seed %d: %s; traits: %s\n%s", seed, v, strings.Join(b.ledger.traits(), ", "), &b.log)
		}
	}
	for _, v := range []verdict{right, warned, stopped, unsettled, wrong} {
		t.Logf("%s: %d (%.1f %%)", v, counts[v], 100*float64(counts[v])/float64(*ledgers))
	}
	if *ledgers >= 30 && 4*counts[right] < 3**ledgers {
		t.Errorf("only %d of %d ledgers are right at once, want three quarters", counts[right], *ledgers)
	}
}

// bookkeeper imports the exports of one ledger, and follows the advice of a command that stops.
type bookkeeper struct {
	*shop
	ledger *ledger
	metric string

	log                   strings.Builder
	hasWarned, hasStopped bool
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
	isRight := maps.Equal(b.totals(b.metric), b.ledger.totals())
	switch {
	case b.hasWarned:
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
	return !slices.ContainsFunc(next, func(args []string) bool { return !b.settle(args, stopsLeft-1) })
}

var (
	advice    = regexp.MustCompile(`(?m)^(.*):\n  raftmetrics (import .*)$`)
	shellWord = regexp.MustCompile(`'[^']*'|\S+`)
)

// choose returns the commands of the first printed choice, unless the owner knows that another one is right.
func (b *bookkeeper) choose(stop string) (commands [][]string) {
	choices := advice.FindAllStringSubmatch(stop, -1)
	chosen := max(0, slices.IndexFunc(choices, func(c []string) bool {
		return strings.HasPrefix(c[1], "for 2025-10") || strings.HasPrefix(c[1], `if "amount"`)
	}))
	for _, c := range choices {
		if c[1] != choices[chosen][1] {
			continue
		}
		words := shellWord.FindAllString(c[2], -1)
		for i := range words {
			words[i] = strings.Trim(words[i], "'")
		}
		commands = append(commands, words)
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
