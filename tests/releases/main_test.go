// Package releases replays the requests recorded against the last release on the current program, and compares the
// responses.
//
// testdata has the recording: the release's responses to the requests then in requests.txt. Whatever a program may have
// used of such a response must also be in the current one, which may contain more. allowed_test.go lists the
// differences. testdata/sql has the same for the results of SQL statements: see TestStatements.
//
// tests/testdata/versions has what each release stored, which the current program opens and restores: see TestStored.
package releases

import (
	"flag"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

var record = flag.String("record", "", "the name of a release, whose recording and data are written by -binary")

// skipUnlessAmong skips the test of a release under -short, unless it is one of the chosen.
func skipUnlessAmong(t *testing.T, release string, chosen ...string) {
	t.Helper()
	if !slices.Contains(chosen, release) {
		tier.Slow(t)
	}
}

// firstRelease has the oldest formats.
const firstRelease = "301cb36"

// lastRelease returns the name of the release with the most requests and kinds of data.
func lastRelease(t *testing.T) string {
	t.Helper()
	commit, err := os.ReadFile("../cluster/release")
	must(t, err)
	folders, err := os.ReadDir(versions)
	must(t, err)
	i := slices.IndexFunc(folders, func(f os.DirEntry) bool { return strings.HasPrefix(string(commit), f.Name()) })
	if i < 0 {
		t.Fatalf("%s lacks the data of the last release, %s", versions, commit)
	}
	return folders[i].Name()
}

func TestMain(m *testing.M) {
	tier.SlowSuite("TestStored")
	os.Exit(nodetest.Run(m))
}
