package e2e

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// TestParquetExportIsImported covers missing tags, and tags whose columns are renamed or only look so.
func TestParquetExportIsImported(t *testing.T) {
	t.Parallel()
	p := start(t, t.TempDir())
	c := connect(t, p)
	var lines strings.Builder
	for _, tags := range []string{"", ",host=007,Host=é", ",value=1.5,tag_time=x"} {
		for i := range 700 {
			fmt.Fprintf(&lines, "m%s value=%v %d\n", tags, float64(i)/7, 1764239400000000+i*1001)
		}
	}
	do(t, c, http.StatusNoContent, http.MethodPost, "/write?precision=us", lines.String(), "Content-Type", "text/plain")
	get := func(path string) string { return do(t, c, http.StatusOK, http.MethodGet, path, "").Body }
	export, file := get("/samples?metric=m&format=parquet"), filepath.Join(t.TempDir(), "export")
	if err := os.WriteFile(file, []byte(export), 0o600); err != nil {
		t.Fatal(err)
	}
	f := func(input, want string, args ...string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), nodetest.Binary(), append([]string{"import"}, args...)...)
		cmd.Env = []string{"RAFTMETRICS_SERVER=" + p.URL, "AUTH_TOKEN=" + node.Token}
		cmd.Stdin = strings.NewReader(input)
		if out, err := cmd.CombinedOutput(); !strings.Contains(string(out), want) {
			t.Errorf("import %v: %s%v, want %s", args, out, err, want)
		}
	}
	f(export, "stored 2", "-", "--metric", "copy")
	f("", "stored 0", file, "--metric", "copy")
	if got, want := get("/samples?metric=copy&format=csv"), get("/samples?metric=m&format=csv"); got != want {
		t.Errorf("%.300s, want\n%.300s", got, want)
	}
	f("", "--metric", file)
	f(export[:len(export)/2], "is damaged", "-", "--metric", "copy")
	f(get("/sql?format=parquet&q=SELECT+value,time+FROM+m"), "not an export", "-", "--metric", "copy")
	f(get("/sql?format=parquet&q=SELECT+local_time(time,'Asia/Tokyo')+AS+time,value+FROM+m"),
		"has local times", "-", "--metric", "copy")
	f(get("/sql?format=parquet&q=SELECT+time,value,'m'+AS+__name__+FROM+m"), "is no tag", "-", "--metric", "copy")
	// Two row groups, with a sample at the beginning of the first and the end of the second.
	f(get("/sql?format=parquet&q=SELECT+make_timestamp(1764239400000000-range)+AS+time,"+
		"if(range+IN+(0,199999),1e0,NULL)+AS+value+FROM+range(200000)"), "stored 2 samples", "-", "--metric", "sparse")
}
