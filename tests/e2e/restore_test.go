package e2e

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

func (s *site) wantOutput(code int, line, want string) {
	s.t.Helper()
	if out := s.run(code, line, ""); !strings.Contains(out, want) {
		s.t.Errorf("%s printed %s, want %q in it", line, out, want)
	}
}

func TestNewestBackupIsNoGuess(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.run(0, "backup create store/z.tar", "")
	s.write(2, 1)
	s.run(0, "backup create store/a.tar", "")
	later := time.Now().Add(time.Hour)
	s.check(os.Chtimes(s.path("store/z.tar"), later, later)) // as after a copy
	s.wantOutput(0, "backup restore store --data-dir restored", "a.tar: 2 shards with 24 samples")

	s.check(os.WriteFile(s.path("store/cut.tar"), nil, 0o600))
	s.check(os.Chtimes(s.path("store/cut.tar"), s.now(), s.now()))
	s.wantOutput(1, "backup verify store", "cut.tar may be the newest")
	s.run(0, "backup create --incremental store", "")
	s.wantOutput(0, "backup verify store", ".json: 2 shards with 24 samples")

	s.start("empty")
	s.run(0, "backup create store/empty.tar", "")
	s.wantOutput(1, "backup verify store", "backups of 2 clusters")
}

// TestRestorePastDamage expects all samples but those that the command lists.
func TestRestorePastDamage(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.start("sealing", "RAFTMETRICS_TEST_SEAL_BYTES=16") // so that no file is small enough to be merged
	s.write(100, 0)
	s.run(0, "flush", "")
	s.run(0, "backup create nightly.tar", "")
	s.run(0, "backup create --incremental store", "")
	f := func(backup, directory, flags string) {
		t.Helper()
		restore := "backup restore " + backup + " --data-dir " + directory + flags
		s.wantOutput(1, restore, "--allow-missing-shards")
		out, want := s.run(0, restore+" --allow-missing-shards", ""), 2400
		for _, gap := range regexp.MustCompile(`Shard \d lacks (\d+) samples between 2`).FindAllStringSubmatch(out, -1) {
			lost, err := strconv.Atoi(gap[1])
			s.check(err)
			want -= lost
		}
		s.client = connect(t, start(t, s.path(directory), s.clock()))
		if got := s.count("m"); got != strconv.Itoa(want) || want == 2400 || want == 0 {
			t.Errorf("%s samples, want %d and a partial loss: %s", got, want, out)
		}
	}
	sealed, err := filepath.Glob(s.path("store/*/files/*.sealed"))
	if len(sealed) < 2 {
		t.Fatalf("sealed files: %q, %v", sealed, err)
	}
	content, err := os.ReadFile(sealed[0])
	s.check(err)
	tar, err := os.ReadFile(s.path("nightly.tar"))
	s.check(err)
	tar[bytes.Index(tar, content)+len(content)/2] ^= 1
	s.check(os.WriteFile(s.path("nightly.tar"), tar, 0o600))
	f("nightly.tar", "flipped", " --shards 3")
	s.check(os.Remove(sealed[0]))
	f("store", "missing", "")

	heads, err := filepath.Glob(s.path("store/*/files/*.zst"))
	s.check(err)
	s.check(os.Remove(heads[0]))
	s.wantOutput(0, "backup restore store --data-dir headless --allow-missing-shards", "lacks all its days")
	s.start("headless")
	s.run(0, "verify", "")
	s.check(os.RemoveAll(filepath.Dir(heads[0])))
	s.wantOutput(1, "backup restore store --data-dir nothing --allow-missing-shards", "try an older one")
}
