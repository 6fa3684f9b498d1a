package commands

import (
	"strings"
	"testing"
)

func TestBothZoneFlagsWorkEverywhere(t *testing.T) {
	const midnight = "2025-09-30T22%3A00%3A00Z"
	f := &fake{t: t, results: map[string]string{
		"GET /aggregate":     `{"aggregations":{"count":0}}`,
		"GET /series":        `{"metrics":["m"],"series":[{"metric_name":"m"}]}`,
		"GET /samples":       `{"metric_name":"m"}`,
		"GET /metrics/m":     `{"metric_name":"m"}`,
		"DELETE /metrics/m":  `{"selectors":[{}]}`,
		"POST /metrics":      `{"stored":1}`,
		"POST /api/v1/query": `{"data":{}}`,
	}}
	for _, flag := range []string{"--timezone", "--time-zone"} {
		for line, want := range map[string]string{
			"query m --from 2025-10-01":          "timezone=Europe%2FRome",
			"promql m --time 2025-10-01":         "time=1759269600.000",
			"write m=1 --time 2025-10-01":        "2025-09-30T22:00:00Z",
			"write m=1 --time 2025-10-01T00:00Z": "2025-10-01T00:00:00Z",
			"ls --from 2025-10-01":               "from=" + midnight,
			"export m --since 2025-10-01":        "from=" + midnight,
			"export m --to 2025-10-26":           "to=2025-10-26T22%3A59%3A59.999999Z",
			"rm m --yes --from 2025-10-01":       "from=" + midnight,
		} {
			code, _, errs := f.run(append(strings.Fields(line), flag, "Europe/Rome")...)
			if sent := strings.Join(f.requests, "\n"); code != 0 || !strings.Contains(sent, want) {
				t.Errorf("%s %s: exit code %d, %s; sent\n%s\nwant %s", line, flag, code, errs, sent, want)
			}
			f.expect(line+" "+flag+" Rome", 2, "--timezone: is Rome")
		}
	}
}
