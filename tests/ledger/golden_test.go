package ledger

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

var rewrite = flag.Bool("rewrite", false, "write the golden files again")

// record adds a command and its output to the transcript.
func (s *shop) record(args []string, code int, stderr string) {
	fmt.Fprintf(&s.transcript, "$ %s\n%s", strings.Join(args, " "), stderr)
	for line := range strings.Lines(s.stdout.String()) {
		s.transcript.WriteString("> " + line)
	}
	fmt.Fprintf(&s.transcript, "exit code %d\n\n", code)
}

// seeds returns the seeds of a test's ledgers. The golden file has those of make test.
func (s *shop) seeds(usual int) []uint64 {
	seeds := testseed.Range(s.t, usual)
	s.hasOtherLedgers = seeds[0] != 1 || len(seeds) != usual
	return seeds
}

// compareTranscript compares what the commands of a test have printed with its golden file.
func (s *shop) compareTranscript() {
	if s.t.Failed() || s.hasOtherLedgers {
		return
	}
	got := strings.NewReplacer(s.folder+"/", "", s.process.URL, "SERVER").Replace(s.transcript.String())
	path := filepath.Join("testdata", s.t.Name()+".txt")
	if *rewrite {
		if err := os.WriteFile(path, []byte(got), 0o600); err != nil {
			s.t.Error(err)
		}
		return
	}
	want, err := os.ReadFile(path)
	if err != nil {
		s.t.Error(err)
		return
	}
	gotLines, wantLines := strings.Split(got+"(end)", "\n"), strings.Split(string(want)+"(end)", "\n")
	for i := range min(len(gotLines), len(wantLines)) {
		if gotLines[i] != wantLines[i] {
			s.t.Errorf("%s:%d: run with -rewrite, and review the diff\n got %s\nwant %s",
				path, i+1, gotLines[i], wantLines[i])
			return
		}
	}
}
