package commands

import (
	"strings"
	"testing"
)

func TestArchive(t *testing.T) {
	const status = `{"role":"writer","url":"/a","written_before":"2026-12-01","days":3}`
	f := &fake{t: t, results: map[string]string{
		"GET /cluster/archive": status, "PUT /cluster/archive": status, "DELETE /cluster/archive": `{"role":"none"}`,
		"POST /cluster/archive/adopt":  status,
		"POST /cluster/archive/verify": `{"days":3,"damaged":[{"day":"2026-11-30","reason":"x is missing"}]}`,
	}}
	check := func(line string, wantCode int, wantOut, wantRequests string) {
		t.Helper()
		code, out, errs := f.run(strings.Fields(line)...)
		if got := strings.Join(f.requests, "; "); code != wantCode || !strings.Contains(out, wantOut) ||
			got != wantRequests {
			t.Errorf("%s: exit code %d after %q: %s%s", line, code, got, out, errs)
		}
	}
	check("archive status -o table", 0, "written before  2026-12-01", "GET /cluster/archive")
	check("archive set /a --keep-local 9d --start", 0, "writer",
		`GET /cluster/archive; PUT /cluster/archive {"url":"/a","keep_local":"9d","start":true}`)
	check("archive set", 2, "", "")
	check("archive set off", 0, "none", "DELETE /cluster/archive")
	const adopt = "POST /cluster/archive/adopt?"
	check("archive adopt", 2, "", adopt+"dry_run=true&timeout=15m")
	f.results["POST /cluster/archive/adopt"] = `{"days":1,"affected":[{"day":"2026-11-30","effect":"differs"}]}`
	check("archive adopt --yes", 2, "", adopt+"dry_run=true&timeout=15m")
	check("archive adopt --yes --keep store", 0, "writer",
		adopt+"dry_run=true&keep=store&timeout=15m; "+adopt+"keep=store&timeout=15m; GET /cluster/archive")
	f.results["POST /cluster/archive/forget"] = `{"days":1,"affected":[{"day":"2026-11-30","effect":"lost"}]}`
	check("archive forget 2026-11-29..2026-11-30 --dry-run -o table", 0, "unknown",
		"POST /cluster/archive/forget?dry_run=true&from=2026-11-29&to=2026-11-30")
	check("archive verify", 1, "2026-11-30: x is missing", "POST /cluster/archive/verify")
}

func TestArchiveSaysThatItWaits(t *testing.T) {
	for response, waits := range map[string]bool{`{"days":1,"reopening":"2026-11-30"}`: true, `{"days":1}`: false} {
		f := &fake{t: t, results: map[string]string{
			"POST /cluster/archive/reopen": response, "GET /cluster/archive": `{"days":1}`,
		}}
		code, _, errs := f.run("archive", "reopen", "2026-11-30", "--yes")
		if code != 0 || strings.Contains(errs, "continues if you interrupt") != waits {
			t.Errorf("%s: exit code %d: %s", response, code, errs)
		}
	}
}
