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

const requestsFile = "requests.txt"

func load(t *testing.T, name string) (list []exchange) {
	t.Helper()
	content, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	if list, err = parse(string(content)); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return list
}

// TestReleases replays the recording of the last release on the current program. With -record it writes one instead.
func TestReleases(t *testing.T) {
	if *record != "" {
		write(t, *record)
		return
	}
	recorded, s := load(t, lastRelease(t)+".txt"), start(t)
	must(t, fleet.Await(t.Context(), requestMax, s.hasReported))
	replayed, err := s.execAll(t.Context(), recorded)
	must(t, err)
	for i, e := range recorded {
		if strings.HasPrefix(e.request, postgresMark) {
			maskGeneratedNames(e.response)
			maskGeneratedNames(replayed[i].response)
		}
	}
	compareAll(t, recorded, replayed, allowed)
}

// compareAll reports the differences from a recording that are not allowed, and the allowed ones that are missing.
func compareAll(t *testing.T, recorded, replayed []exchange, allowed []permitted) {
	t.Helper()
	unseen := slices.Clone(allowed)
	for i, was := range recorded {
		compare(was.response, replayed[i].response, func(place, difference string) {
			covers := func(d permitted) bool { return d.covers(was.request, place+" "+difference) }
			unseen = slices.DeleteFunc(unseen, covers)
			if !slices.ContainsFunc(allowed, covers) {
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
	requests := load(t, requestsFile)
	var responses [2][]exchange
	for i := range responses {
		s := start(t)
		var err error
		must(t, fleet.Await(t.Context(), requestMax, s.hasReported))
		if responses[i], err = s.execAll(t.Context(), requests); err != nil {
			t.Fatal(err)
		}
	}
	var text strings.Builder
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
