package releases

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

const (
	requestsFile = "requests.txt"
	// tokenLine begins a recording. It names the token that the release took without AUTH_TOKEN.
	tokenLine = "# Without AUTH_TOKEN it takes "
)

func load(t *testing.T, name string) (text string, list []exchange) {
	t.Helper()
	content, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	if list, err = parse(string(content)); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return string(content), list
}

// TestReleases replays all recordings on the current program. With -record it writes a recording instead.
func TestReleases(t *testing.T) {
	if *record != "" {
		write(t, *record)
		return
	}
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) < 3 {
		t.Fatalf("recordings %v, %v, want two or more", files, err)
	}
	for _, file := range files {
		name := filepath.Base(file)
		if name == requestsFile {
			continue
		}
		release := strings.TrimSuffix(name, ".txt")
		t.Run(release, func(t *testing.T) {
			skipUnlessAmong(t, release, lastRelease(t))
			text, recorded := load(t, name)
			s := start(t)
			s.token, _, _ = strings.Cut(strings.TrimPrefix(text, tokenLine), "\n")
			if err := fleet.Await(t.Context(), requestMax, s.hasReported); err != nil {
				t.Fatal(err)
			}
			replayed, err := s.execAll(t.Context(), recorded)
			if err != nil {
				t.Fatal(err)
			}
			compareAll(t, release, recorded, replayed, allowed)
		})
	}
}

// compareAll reports the differences from a recording that are not allowed, and the allowed ones that are missing.
func compareAll(t *testing.T, release string, recorded, replayed []exchange, allowed []permitted) {
	t.Helper()
	unseen := slices.DeleteFunc(slices.Clone(allowed), func(d permitted) bool { return d.release != release })
	for i, was := range recorded {
		compare(was.response, replayed[i].response, func(place, difference string) {
			unseen = slices.DeleteFunc(unseen, func(d permitted) bool {
				return d.covers(release, was.request, place+" "+difference)
			})
			if !slices.ContainsFunc(allowed, func(d permitted) bool {
				return d.covers(release, was.request, place+" "+difference)
			}) {
				t.Errorf("%s\n%s %s", was.request, place, difference)
			}
		})
	}
	for _, d := range unseen {
		t.Errorf("allowed_test.go allows a difference that is none any more: %+v", d)
	}
}

// hasReported returns an error until the node shows what it reports about itself, as in the recordings.
func (s *server) hasReported(ctx context.Context) error {
	a, err := s.exec(ctx, "GET /cluster")
	if shown := fmt.Sprint(a.body); err != nil || !strings.Contains(shown, "clock_offset_ms") {
		return fmt.Errorf("%w: %s", errNoReport, shown)
	}
	return nil
}

var errNoReport = errors.New("the node shows no report")

// write sends everything in requests.txt to two nodes of -binary, and records what their responses have in common.
func write(t *testing.T, release string) {
	t.Helper()
	_, requests := load(t, requestsFile)
	var responses [2][]exchange
	var token string
	for i := range responses {
		s := start(t)
		var err error
		if token, err = s.findToken(t.Context()); err != nil {
			t.Fatal(err)
		}
		must(t, fleet.Await(t.Context(), requestMax, s.hasReported))
		if responses[i], err = s.execAll(t.Context(), requests); err != nil {
			t.Fatal(err)
		}
	}
	var text strings.Builder
	text.WriteString(tokenLine + token + "\n")
	for i, e := range responses[0] {
		first, second := e.response, responses[1][i].response
		if first.status != second.status {
			t.Errorf("%s: %d and %d, want the same each time", e.request, first.status, second.status)
		}
		if first.absent {
			continue
		}
		e.response.header, _ = merged(first.header, second.header).(map[string]any)
		e.response.body = lasting(merged(first.body, second.body), first.rejected() || first.status == exitFailed, "")
		text.WriteString("\n" + e.String())
	}
	if err := os.WriteFile(filepath.Join("testdata", release+".txt"), []byte(text.String()), 0o600); err != nil {
		t.Fatal(err)
	}
}
