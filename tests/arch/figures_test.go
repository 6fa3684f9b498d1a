package arch

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// TestReadmeHasTheMeasuredFigures derives each row of the README's table from the section that it links to, so that a
// range cannot omit a loss.
func TestReadmeHasTheMeasuredFigures(t *testing.T) {
	readme := strings.ReplaceAll(read(t, "README.md"), ",", "")
	page := strings.ReplaceAll(read(t, "docs/performance.md"), ",", "")
	find := func(pattern string) []float64 { return findFigures(t, page, pattern) }
	expect := func(row string) {
		t.Helper()
		if !strings.Contains(readme, row) {
			t.Errorf("README.md has no row that ends, apart from commas, in\n%s", row)
		}
	}
	f := func(section, cpu string, memory []float64) {
		t.Helper()
		ours, _ := splitPairs(memory)
		expect(fmt.Sprintf("#%s) | %s | %s (%s MiB) |", section, cpu, ratioRange(memory), formatRange("%.0f", ours)))
	}

	expect("#the-basic-api) | " + ratioRange(find(`\| (?:one|three) \| \d+ \| # / #`)) + " | |")
	f("peak-throughput-and-query-latency", ratioRange(find(`a million samples settled \| # / #`)),
		find(`during the load \| # / #`))

	const typical = `\| (?:Kubernetes 30000|mostly constant|a year by the hour)[^|]*\| `
	f("typical-loads", ratioRange(find(typical+`# / #`)), find(typical+`.* # / # \|\n`))
	f("many-series", ratioRange(find(`a known series CPU µs \| # / #`)), find(`peak MiB \| # / #`))

	month := find(`median; worst\*\* \| \*\*#; #`)
	f("a-month-of-data", fmt.Sprintf("median %#.2g worst %#.2g", month[0], month[1]),
		find(`The month's queries peak at # / # MiB`))

	const dashboard, pair = `\| (?:\d hours?|7 days|30.day)[^|]*\| `, `[\d.]+ / [\d.]+ \| `
	dashboards := func(section, text string) {
		t.Helper()
		ratios := func(pattern string) string { return ratioRange(findFigures(t, text, dashboard+pattern)) }
		f(section, fmt.Sprintf("new %s refresh %s", ratios(`# / #`), ratios(pair+pair+`# / #`)),
			findFigures(t, text, `# / # MiB during the (?:new queries|refreshes)`))
	}
	oneNode, threeNodes, _ := strings.Cut(page, "### Dashboards on three nodes")
	dashboards("new-and-refreshed-dashboards", oneNode)
	dashboards("dashboards-on-three-nodes", threeNodes)
}

// findFigures returns the numbers of all matches of a pattern, in which # stands for a number.
func findFigures(t *testing.T, page, pattern string) (figures []float64) {
	t.Helper()
	compiled := regexp.MustCompile(strings.ReplaceAll(pattern, "#", `([\d.]+)`))
	for _, match := range compiled.FindAllStringSubmatch(page, -1) {
		for _, text := range match[1:] {
			figure, err := strconv.ParseFloat(text, 64)
			if err != nil {
				t.Fatal(err)
			}
			figures = append(figures, figure)
		}
	}
	if len(figures) == 0 {
		t.Fatalf("docs/performance.md has no match of %s", pattern)
	}
	return figures
}

// splitPairs takes figures of RaftMetrics and VictoriaMetrics in turn.
func splitPairs(pairs []float64) (ours, ratios []float64) {
	for pair := range slices.Chunk(pairs, 2) {
		ours = append(ours, pair[0])
		ratios = append(ratios, pair[0]/pair[1])
	}
	return ours, ratios
}

func ratioRange(pairs []float64) string {
	_, ratios := splitPairs(pairs)
	return formatRange("%#.2g", ratios)
}

func formatRange(format string, figures []float64) string {
	ends := []string{fmt.Sprintf(format, slices.Min(figures)), fmt.Sprintf(format, slices.Max(figures))}
	return strings.Join(slices.Compact(ends), " to ")
}
