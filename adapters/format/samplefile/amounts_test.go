package samplefile_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// till returns a table with a sale and a refund, each in a series of its own.
func till(sale, refund string) string {
	return "time;kind;value\n2025-11-27;sale;" + sale + "\n2025-11-28;refund;" + refund + "\n"
}

func TestNegativeAmounts(t *testing.T) {
	const want = "2025-11-27T00:00 m{kind=\"sale\"} 50\n2025-11-28T00:00 m{kind=\"refund\"} -1025.5"
	for sale, refunds := range map[string][]string{
		"$50.00": {
			"-$1,025.50", "$-1025.50", "- $1025.50", "-$ 1025.50", "−$1025.50", "–$1025.50", "$–1025.50", "($1,025.50)",
			"$(1,025.50)", "$ (1,025.50)", "( $1025.50 )", "$1025.50-", "'-$1025.50",
		},
		"+$50.00":   {"-$1025.50"},
		"50.00":     {"-1025.50", "(1,025.50)", "1025.50-", "1025.50 -", "1025.50−", "–1025.50", "'-1025.50"},
		"50,00 €":   {"-1.025,50 €", "(1.025,50 €)", "(1025,50) €", "1025,50- €", "1025,50 €-"},
		"50\u00a0€": {"–1\u00a0025,50\u00a0€"},
		"€ 50,00":   {"-€ 1.025,50", "€ -1025,50", "€\u00a01025,50-", "-€\u00a01025,50"},
		"50.00 USD": {"(1025.50 USD)", "(1025.50) USD", "1025.50- USD", "1025.50 USD-"},
	} {
		for _, refund := range refunds {
			if got, _ := read(till(sale, refund), options(t)); got != want {
				t.Errorf("%s and %s:\n got %s\nwant %s", sale, refund, got, want)
			}
		}
	}
}

func TestDashForNoCentsIsNoSign(t *testing.T) {
	if got, _ := read(till("50,-", "25,-"), options(t)); !strings.HasSuffix(got, "} 25") {
		t.Errorf("got %s, want 25", got)
	}
}

func TestBareBracketsAreNegativeBesideNumbers(t *testing.T) {
	got, _ := read("time,kind,value\n2025-11-27,a,50\n2025-11-28,a,(3)\n", options(t))
	if !strings.HasSuffix(got, "} -3") {
		t.Errorf("got %s, want -3", got)
	}
}

func TestUnreadableAmountsAreErrors(t *testing.T) {
	for _, refund := range []string{
		"$25.00 CR", "25.00 CR", "CR 25.00", "USD -25.00", "-R$ 25", "-US$25", "(-$25.00)", "--25.00", "<25.00>",
		"($25.00", "-€25.00",
	} {
		if got, _ := read(till("$50.00", refund), options(t)); !strings.HasPrefix(got, "line 3: value: is") {
			t.Errorf("%s: got %s, want an error for line 3", refund, got)
		}
	}
}

func TestSeriesOfStringsAreNamed(t *testing.T) {
	for _, text := range []string{
		"open", "v1.25", "192.168.0.10", "eth-0", "Room 12", "<0.05", "2025-11-28", "1-2", "FW 1.02", "REV 2.10",
		"OK (1.25)", "$10/mo", "$5 off", "(3)", "2-",
	} {
		got, notes := read(till("50", text), options(t))
		skipped := slices.Collect(maps.Keys(notes.StringSeries))
		if got != `2025-11-27T00:00 m{kind="sale"} 50` || !slices.Equal(skipped, []string{`m{kind="refund"}`}) {
			t.Errorf("%s: got %s and skipped %v, want the sale and the other series", text, got, skipped)
		}
	}
	states := "entity_id,state,last_changed\nsensor.a,20,2025-11-27\nsensor.price,R$ 5,2025-11-27\n"
	if got, _ := read(states, options(t)); got != `2025-11-27T00:00 m{entity_id="sensor.a"} 20` {
		t.Errorf("states: got %s, want only sensor.a", got)
	}
}

func TestRolesOfColumnsWithAmounts(t *testing.T) {
	f := func(cell, want string, values ...string) {
		t.Helper()
		o := options(t)
		o.Metric, o.Values = "", values
		got, _ := read("time,sales,other\n2025-11-27,$50.00,"+cell+"\n", o)
		if got = strings.ReplaceAll(got, "2025-11-27T00:00 ", ""); got != want {
			t.Errorf("%s:\n got %s\nwant %s", cell, got, want)
		}
	}
	f("-$25.00", "sales 50\nother -25")
	f("(25.00)", "sales 50\nother -25")
	f("(1)", `sales{other="(1)"} 50`)
	f("2-", `sales{other="2-"} 50`)
	f("-$25.00", `sales{other="-$25.00"} 50`, "sales")
}
