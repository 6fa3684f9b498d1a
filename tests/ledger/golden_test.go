package ledger

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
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

// compareTranscript compares what the commands of a test have printed with its golden file, which is for the default
// ledgers.
func (s *shop) compareTranscript() {
	isDefault := func(name string) bool { return flag.Lookup(name).Value.String() == flag.Lookup(name).DefValue }
	if s.t.Failed() || !isDefault("ledgers") || !isDefault("seed") {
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
