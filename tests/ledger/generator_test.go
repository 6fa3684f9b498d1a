package ledger

import (
	"encoding/csv"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A trait is a property of a ledger's exports, or of the command that imports them.
type trait string

// mix has the share of the ledgers with each trait, in percent.
var mix = []struct {
	trait   trait
	percent int
}{
	{"--value", 90},
	{"--tag", 75},
	{"--time", 30},
	{"--replace", 20},
	{"one command", 10},
	{"reordered", 20},
	{"newest first", 30},
	{"dates only", 30},
	{"unusual time name", 20},
	{"signed currency", 30},
	{"kind", 40},
	{"note", 30},
	{"quantity", 25},
	{"invoice number", 20},
	{"hashed name", 20},
	{"customer numbers", 15},
	{"status", 30},
	{"changing status", 10},
	{"gained column", 4},
	{"billing period", 2},
	{"zone", 2},
}

// twoShopsPercent is the share of the ledgers with a second shop. Half of their owners add --move to its import.
const twoShopsPercent = 4

// order is a payment, or a refund with an ID of its own.
type order struct {
	shop     string
	number   int
	at       time.Time
	customer string
	cents    int
	quantity int
	note     string
	paidIn   int // the first export in which its status is paid
}

// ledger is the truth, and the way in which a shop exports it.
type ledger struct {
	random *rand.Rand
	has    map[trait]bool
	orders []order // by time
	others []order // of a second shop, with the same numbers

	timeName, timeLayout string
	spell                func(cents int) string
	separator            rune
}

var pacificSummer = time.FixedZone("PDT", -7*3600)

func pick[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }

func newLedger(seed uint64) *ledger {
	l := &ledger{random: rand.New(rand.NewPCG(seed, 82)), has: map[trait]bool{}, separator: ','}
	for _, share := range mix {
		l.has[share.trait] = l.random.IntN(100) < share.percent
	}
	l.has["zone"] = l.has["zone"] && !l.has["dates only"]
	customers := []string{"acme", "bolt", "Core, Inc.", "3M Europe", "Müller & Söhne"}
	if l.has["customer numbers"] {
		customers = pick(l.random, []string{"00042", "00107", "04711"}, []string{"10442", "20107", "34711", "9"})
	}
	for i := range 12 + l.random.IntN(48) {
		o := order{
			at:       time.Date(2025, time.October, 1, 0, 0, l.random.IntN(30*86400), 0, time.UTC),
			customer: pick(l.random, customers...),
			cents:    pick(l.random, 1999, 5000, 1+l.random.IntN(9999), 1+l.random.IntN(299_999)),
			quantity: 1 + l.random.IntN(3),
			note:     pick(l.random, "", "", fmt.Sprint("parcel ", i), fmt.Sprintf("ring twice,\nthen \"door %d\"", i)),
		}
		if l.has["dates only"] {
			o.at = o.at.Truncate(24 * time.Hour)
		}
		if l.random.IntN(100) < 15 {
			o.cents = -o.cents
		}
		if l.has["changing status"] {
			o.paidIn = l.random.IntN(3)
		}
		l.orders = append(l.orders, o)
	}
	slices.SortStableFunc(l.orders, func(a, b order) int { return a.at.Compare(b.at) })
	for i := range l.orders {
		l.orders[i].number = 1001 + i
	}
	l.chooseSpellings()
	l.addShop(rand.New(rand.NewPCG(seed, 2)))
	return l
}

// addShop may add a shop whose orders have the numbers of the first one's. The first of them and some others also have
// their times, and some of those their customers and amounts, or are refunds of these amounts.
func (l *ledger) addShop(random *rand.Rand) {
	if random.IntN(100) >= twoShopsPercent {
		return
	}
	l.has["two shops"] = true
	l.has["--move"] = random.IntN(2) == 0
	for i := range l.orders {
		l.orders[i].shop = "north"
	}
	for i, o := range l.orders[:10] {
		other := pick(random, l.orders...)
		o.shop = "south"
		o.customer = pick(random, o.customer, other.customer)
		o.cents = pick(random, o.cents, -o.cents, other.cents)
		if i > 0 && random.IntN(4) > 0 {
			o.at = other.at
		}
		l.others = append(l.others, o)
	}
}

func (l *ledger) chooseSpellings() {
	l.timeName = pick(l.random, "date", "Date", "time", "created_at")
	if l.has["unusual time name"] || l.has["billing period"] {
		l.timeName = pick(l.random, "Created at", "Created (local)", "UsageStartDate")
	}
	l.timeLayout = pick(l.random, time.DateOnly, time.DateOnly, "01/02/2006", "02.01.2006", "Jan 2, 2006")
	switch {
	case l.has["zone"]:
		l.timeLayout += " 15:04:05"
	case !l.has["dates only"]:
		l.timeLayout = pick(l.random, l.timeLayout+" 15:04:05", time.RFC3339, "2006-01-02 15:04:05 -0700")
	}
	forms := pick(l.random, [2]string{"%s", "-%s"}, [2]string{"%s", "-%s"}, [2]string{"%s", "%s-"})
	if l.has["signed currency"] {
		forms = pick(l.random, [2]string{"$%s", "-$%s"}, [2]string{"$%s", "($%s)"}, [2]string{"%s €", "-%s €"})
	}
	thousands, mark := pick(l.random, "", ","), "."
	if l.random.IntN(5) == 0 {
		thousands, mark, l.separator = pick(l.random, "", "."), ",", ';'
	}
	l.spell = func(cents int) string {
		form := forms[0]
		if cents < 0 {
			form, cents = forms[1], -cents
		}
		whole := strconv.Itoa(cents / 100)
		if len(whole) > 3 {
			whole = whole[:len(whole)-3] + thousands + whole[len(whole)-3:]
		}
		return fmt.Sprintf(form, fmt.Sprintf("%s%s%02d", whole, mark, cents%100))
	}
}

type column struct {
	name string
	cell func(order) string
}

func either(holds bool, yes, no string) string {
	if holds {
		return yes
	}
	return no
}

// columns returns those of the export with this number.
func (l *ledger) columns(export int) (all []column) {
	add := func(isUsed bool, name string, cell func(order) string) {
		if isUsed {
			all = append(all, column{name, cell})
		}
	}
	zone := time.UTC
	if l.has["zone"] || strings.HasSuffix(l.timeLayout, "-0700") {
		zone = pacificSummer
	}
	add(l.has["hashed name"], "Name", func(o order) string { return fmt.Sprint("#", o.number) })
	add(true, "id", func(o order) string { return strconv.Itoa(5550000 + 7*o.number) })
	add(l.has["invoice number"], "InvoiceId", func(o order) string { return strconv.Itoa(1873450000 + o.number) })
	add(l.has["billing period"], "BillingPeriod", func(order) string { return "2025-10-01" })
	add(true, l.timeName, func(o order) string { return o.at.In(zone).Format(l.timeLayout) })
	add(l.has["zone"], "TimeZone", func(order) string { return "PDT" })
	add(l.has["two shops"], "shop", func(o order) string { return o.shop })
	add(true, "customer", func(o order) string { return o.customer })
	add(l.has["kind"], "Event Type", func(o order) string { return either(o.cents < 0, "Refund", "Payment") })
	add(l.has["quantity"], "quantity", func(o order) string { return strconv.Itoa(o.quantity) })
	add(true, "amount", func(o order) string { return l.spell(o.cents) })
	add(l.has["status"] || l.has["changing status"], "Status",
		func(o order) string { return either(export >= o.paidIn, "paid", "open") })
	add(l.has["note"], "Notes", func(o order) string { return o.note })
	add(l.has["gained column"] && export > 0, "channel",
		func(o order) string { return either(o.number%3 == 0, "shop", "web") })
	if l.has["reordered"] {
		l.random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	}
	return all
}

// exports returns one to three files, which grow or overlap, and together have all orders.
func (l *ledger) exports() (files []string) {
	count, end := 1+l.random.IntN(3), 0
	for export := range count {
		from := pick(l.random, 0, l.random.IntN(end+1))
		end = len(l.orders) * (export + 1) / count
		files = append(files, l.file(l.orders[from:end], export))
	}
	return files
}

// file returns some orders as the export with this number has them.
func (l *ledger) file(orders []order, export int) string {
	orders = slices.Clone(orders)
	if l.has["newest first"] {
		slices.Reverse(orders)
	}
	records := make([][]string, 1+len(orders))
	for _, c := range l.columns(export) {
		records[0] = append(records[0], c.name)
		for i, o := range orders {
			records[1+i] = append(records[1+i], c.cell(o))
		}
	}
	var text strings.Builder
	out := csv.NewWriter(&text)
	out.Comma = l.separator
	_ = out.WriteAll(records) // A strings.Builder does not fail.
	return text.String()
}

// flags returns those that the ledger's owner types.
func (l *ledger) flags(metric string) []string {
	flags := []string{"--metric", metric, "--id", "id"}
	optional := [][]string{{"--value", "amount"}, {"--tag", "customer"}, {"--time", l.timeName}, {"--replace"}}
	for _, flag := range optional {
		if l.has[trait(flag[0])] {
			flags = append(flags, flag...)
		}
	}
	if l.has["--tag"] && l.has["two shops"] {
		flags = append(flags, "--tag", "shop")
	}
	return flags
}

// totals has the number of orders and their cents, by customer and day.
type totals map[string][2]int

func (t totals) add(customer string, at time.Time, cents int) {
	key := customer + " " + at.UTC().Format(time.DateOnly)
	t[key] = [2]int{t[key][0] + 1, t[key][1] + cents}
}

func (l *ledger) totals() totals {
	all := totals{}
	for _, o := range slices.Concat(l.orders, l.others) {
		all.add(o.customer, o.at, o.cents)
	}
	return all
}

func (l *ledger) traits() (traits []string) {
	for trait, has := range l.has {
		if has {
			traits = append(traits, string(trait))
		}
	}
	slices.Sort(traits)
	return traits
}
