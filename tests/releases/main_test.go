// Package releases replays the requests recorded against earlier releases on the current program, and compares the
// responses.
//
// testdata has a recording of each release: its binary's responses to the requests then in requests.txt. Whatever a
// program may have used of such a response must also be in the current one, which may contain more. allowed_test.go
// lists the differences.
//
// tests/testdata/versions has what each release stored, which the current program opens and restores: see TestStored.
package releases

import (
	"flag"
	"os"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

var record = flag.String("record", "", "the name of a release, whose recording and data are written by -binary")

func TestMain(m *testing.M) {
	flag.Parse()
	os.Exit(nodetest.Run(m))
}
