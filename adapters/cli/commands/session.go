package commands

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
)

// isSet reports whether a flag was given, even with an empty value.
func (s *session) isSet(flag string) bool { return s.cmd.Flags().Changed(flag) }

// forward copies those of the named flags that are set to query parameters of the same name. The server validates them.
func (s *session) forward(query url.Values, flags ...string) {
	for _, name := range flags {
		if s.isSet(name) {
			query.Set(name, s.cmd.Flag(name).Value.String())
		}
	}
}

// notef prints a line to standard error.
func (s *session) notef(format string, args ...any) {
	_, _ = fmt.Fprintf(s.stderr, format+"\n", args...) // best effort
}

// warn prints the warnings of a response.
func (s *session) warn(warnings []string) {
	for _, warning := range warnings {
		s.notef("%s", show.Plain(warning))
	}
}

// rawOutput returns the writer for responses that are printed as they are. In a terminal it escapes control characters.
// The caller closes it.
func (s *session) rawOutput() io.WriteCloser {
	if cli.IsTerminal(s.stdout) {
		return show.NewEscaper(s.stdout)
	}
	return nopCloser{s.stdout}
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
