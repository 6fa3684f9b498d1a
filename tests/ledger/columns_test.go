package ledger

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
)

func TestRevisedDurationMovesNoRow(t *testing.T) {
	s := newShop(t)
	const report = "Date,Users,Avg. Time on Page\n2025-10-01,100,00:01:07\n2025-10-02,40,%s\n"
	commands := s.imports(fmt.Sprintf(report, "00:01:58"), cli.ExitUsage)
	s.followAll(commands[:1], 1, "Users", [2]int{2, 14000})
	s.save("table.csv", fmt.Sprintf(report, "00:02:14"))
	s.followAll(commands[:1], 1, "Users", [2]int{2, 14000})
}

func TestDeliveryHoursGetTheirTimes(t *testing.T) {
	s := newShop(t)
	var prices strings.Builder
	prices.WriteString("Delivery Date,Delivery Hour,Delivery Interval,Price\n")
	for i := range 96 {
		fmt.Fprintf(&prices, "03/13/2025,%d,%d,%d.25\n", 1+i/4, 1+i%4, i)
	}
	s.followAll(s.imports(prices.String(), cli.ExitUsage)[:1], 1, "Price", [2]int{96, 458_400})
	s.run("query", "Price", "--agg", "sum", "--from", "2025-03-13T23:00:00Z", "--to", "2025-03-14", "-o", "csv")
	if !strings.Contains(s.stdout.String(), "375") {
		t.Errorf("the last hour has %s, want 375", &s.stdout)
	}
}

func TestPrintedCommandsReadAnyColumn(t *testing.T) {
	s := newShop(t)
	imports := func(content string, flags ...string) []command {
		t.Helper()
		return s.imports(strings.ReplaceAll(content, "|", "\n"), cli.ExitUsage, flags...)
	}
	const tracked = "Project,Start date,Start time,End time,Duration|Thesis,2025-10-01,09:00:00,10:15:00,01:15:00"
	s.followAll(imports(tracked), 1, "Duration", [2]int{1, 450_000})
	s.followAll(imports(tracked, "--value", "Duration", "--metric", "worked"), 1, "worked", [2]int{1, 450_000})
	s.followAll(imports("time,path,took|[22/Dec/2024:22:19:43 +0000],/,90ms|[22/Dec/2024:22:19:44 +0000],/,1.5s"),
		1, "took", [2]int{2, 159})
	s.followAll(imports("Date,Type,Cadence,Cadence|2025-10-01 07:00,run,160.5,--|2025-10-02 07:00,ride,--,80.5"),
		1, url.QueryEscape("Cadence (2)"), [2]int{1, 8050})

	var till strings.Builder
	for i := range 12 {
		fmt.Fprintf(&till, "|2025-10-%d,%d,%s,%d.50", 10+i, 1001+3*i, either(i%3 == 0, "cash", "card"), 7*i%5)
	}
	s.followAll(imports("Date,Check,Payment,Total" + till.String())[1:], 1, "Total", [2]int{12, 2800})
}

func TestImportOfOnlyTextFails(t *testing.T) {
	s := newShop(t)
	const states = "time,entity,value\n2025-10-01,door,open\n"
	s.imports(states, cli.ExitUsage, "--metric", "m")
	s.imports("door state=\"open\" 1759276800\n", cli.ExitUsage, "--format", "influx")
	s.imports(states+"2025-10-01,power,7\n", cli.ExitOK, "--metric", "m")
	s.imports("time,entity,value\n2025-10-02,power,\n", cli.ExitOK, "--metric", "m")
}
