package importer

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
)

// session is one invocation of the command, with a client for its server.
type session struct {
	*client.Client

	cmd            *cobra.Command
	args           []string
	stdin          io.Reader
	stdout, stderr io.Writer
}

// isSet reports whether a flag was given, even with an empty value.
func (s *session) isSet(flag string) bool { return s.cmd.Flags().Changed(flag) }

// outf prints a line to standard output.
func (s *session) outf(format string, args ...any) error {
	_, err := fmt.Fprintf(s.stdout, format+"\n", args...)
	return err
}

// notef prints a line to standard error.
func (s *session) notef(format string, args ...any) {
	_, _ = fmt.Fprintf(s.stderr, format+"\n", args...) // best effort
}

// warn prints text that may have control characters to standard error.
func (s *session) warn(text string) { s.notef("%s", show.Plain(text)) }

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }
