// Package releases asks today's program what programs asked earlier releases, and compares the answers.
//
// testdata has a recording of each release: what its binary answered to the requests that requests.txt had then. Whatever
// a program may have used of such an answer must be in today's, too; more may be there. allowed_test.go lists what differs.
//
// tests/testdata/versions has what each release stored, which today's program opens and restores: see TestStored.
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
