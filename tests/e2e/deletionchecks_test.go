package e2e

import (
	"slices"
	"strings"
	"testing"
)

// TestChecksBeforeDeletionsCanFail gives the manual's checks a subject that is missing, empty or mistyped. The tests of
// downsampling, of merging clusters and of other stores do that for theirs.
func TestChecksBeforeDeletionsCanFail(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	start(t, t.TempDir(), "PORT="+r.port, "SHARDS=1")
	run := func(commands string) { r.typeBatch([]example{{typed: commands + "\n"}}) }
	fails := func(check string) { run("! (" + check + ")") }
	step := func(page, text string) string {
		steps := examples(readPage(t, "docs/"+page+".md"))
		i := slices.IndexFunc(steps, func(e example) bool { return strings.Contains(e.typed, text) })
		if i < 0 {
			t.Fatalf("%s has no step with %s", page, text)
		}
		return steps[i].typed
	}

	run("raftmetrics write order_eur=1 --time 2025-03-01 && raftmetrics backup create whole.tar")
	for _, backup := range []string{
		"true", "touch new.tar", "echo '{}' > new.tar", "head -c 2000 whole.tar > new.tar", "rm new.tar; mkdir new.tar",
	} {
		run(backup + "; cat new.tar | gzip > new.tar.gz")
		fails(step("operations/backup", "mv new.tar nightly.tar"))
		fails(step("operations/backup", "mv new.tar.gz"))
	}

	for _, name := range []string{"", "''", "mistyped"} {
		fails("raftmetrics node rm " + name + " --wait --yes")
		fails("raftmetrics node wait " + name + " --until safe-to-empty --timeout 0")
	}
	run("raftmetrics node wait '' --until safe-to-empty --timeout 0 2>&1 | grep 'is empty'")
	r.write(t, "machines.sh", readPage(t, "deploy/machines.sh"))
	for _, options := range []string{"false", "true", "echo NODE_ID=", "echo NODE_ID=a; echo NODE_ID=b"} {
		fails("bash -c 'source ./machines.sh; ssh() { " + options + "; }; node_id machine'")
	}

	rename := step("recipes", "rm order_eur")
	fails(rename)
	run("raftmetrics write sales_eur=1")
	fails(rename)
	fails(substitute(t, rename, "2025-03-04", "2015-03-04"))
	fails(strings.ReplaceAll(rename, "query ", "query mistyped_"))
	run("raftmetrics write sales_eur=1 --time 2025-03-01 && " + rename)

	for _, silences := range []string{"true", "touch silences.json"} {
		fails(silences + "; new=echo; " + step("migration", "silence expire"))
	}
}
