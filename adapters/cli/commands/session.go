package commands

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
)

// pass adds the given options to a query, under their names in lower case.
func (s *session) pass(query url.Values, names ...string) {
	for _, name := range names {
		if value, given := s.Flags[name]; given {
			query.Set(strings.ToLower(name), value)
		}
	}
}

// note prints a remark that is not part of the output.
func (s *session) note(format string, args ...any) {
	_, _ = fmt.Fprintf(s.Progress, format+"\n", args...) // The command has done its work.
}

// warn passes on the warnings of an answer.
func (s *session) warn(warnings []string) {
	for _, warning := range warnings {
		s.note("%s", show.Plain(warning))
	}
}

// rawOutput returns the writer for responses that are printed as they are. In a terminal it escapes control characters.
// The caller closes it.
func (s *session) rawOutput() io.WriteCloser {
	if cli.IsTerminal(s.Out) {
		return show.NewEscaper(s.Out)
	}
	return nopCloser{s.Out}
}

type nopCloser struct{ io.Writer }

func (nopCloser) Close() error { return nil }

// printRaw copies a response to rawOutput.
func (s *session) printRaw(response io.Reader) error {
	out := s.rawOutput()
	_, err := io.Copy(out, response)
	return errors.Join(err, out.Close())
}

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }
