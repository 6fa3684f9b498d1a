package cli

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// run executes args against a program whose Serve returns err, and returns what Serve got.
func run(err error, args ...string) (code int, flags map[string]string, stdout, stderr string) {
	var out, complaints bytes.Buffer
	code = Run(context.Background(), args, Program{
		Options: []Option{
			{Name: "DATA_DIR", Default: "./data", Help: "where data lives"}, {Name: "PORT", Help: "the port"},
		},
		Limits:  []Limit{{Name: "samples of one write", Max: "100000", Error: "413 too_many_samples"}},
		Version: "v1.2.3",
		Serve: func(_ context.Context, got map[string]string) error {
			flags = got
			return err
		},
	}, &out, &complaints)
	return code, flags, out.String(), complaints.String()
}

func TestCommands(t *testing.T) {
	for _, c := range []struct {
		args   string
		code   int
		flags  map[string]string // nil: nothing ran
		stdout string
	}{
		{"", ExitOK, map[string]string{}, ""},
		{"serve", ExitOK, map[string]string{}, ""},
		{"--data-dir x", ExitOK, map[string]string{"DATA_DIR": "x"}, ""},
		{"serve --data-dir=x --port 1", ExitOK, map[string]string{"DATA_DIR": "x", "PORT": "1"}, ""},
		{"version", ExitOK, nil, "v1.2.3\n"},
		{"serve again", ExitUsage, nil, ""},
		{"wash", ExitUsage, nil, ""},
		{"--colour red", ExitUsage, nil, ""},
		{"version 2", ExitUsage, nil, ""},
		{"--data-dir", ExitUsage, nil, ""},
	} {
		code, flags, stdout, stderr := run(nil, strings.Fields(c.args)...)
		if code != c.code || stdout != c.stdout || (flags == nil) != (c.flags == nil) || !maps.Equal(flags, c.flags) {
			t.Errorf("%q: code=%d flags=%v stdout=%q stderr=%q, want %d %v %q", c.args, code, flags, stdout, stderr,
				c.code, c.flags, c.stdout)
		}
		if (stderr != "") != (code != ExitOK) {
			t.Errorf("%q: stderr=%q with code %d", c.args, stderr, code)
		}
	}
}

// TestPrometheusFlags also checks the advice against docs/configuration.md, which is generated from the options.
func TestPrometheusFlags(t *testing.T) {
	options, err := os.ReadFile("../../docs/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	for flag, advice := range prometheusFlags {
		if code, _, _, stderr := run(nil, "--"+flag+"=1"); code != ExitUsage || !strings.Contains(stderr, advice) {
			t.Errorf("--%s: exit code %d, %s", flag, code, stderr)
		}
		for _, ours := range regexp.MustCompile(`--[a-z-]+`).FindAllString(advice, -1) {
			if !strings.Contains(string(options), "`"+strings.ToUpper(strings.ReplaceAll(ours[2:], "-", "_"))+"`") {
				t.Errorf("the advice for --%s names %s, which is no option", flag, ours)
			}
		}
	}
}

func TestExitCodes(t *testing.T) {
	for _, c := range []struct {
		err  error
		code int
	}{
		{errors.New("disk on fire"), ExitFailed},
		{fault.New(fault.Conflict, "data_dir_locked", "in use"), ExitFailed},
		{fault.Field("PORT", "is x", "a number"), ExitUsage},
	} {
		if code, _, _, stderr := run(c.err); code != c.code || !strings.Contains(stderr, c.err.Error()) {
			t.Errorf("%v: code=%d stderr=%q, want %d", c.err, code, stderr, c.code)
		}
	}
}

func TestHelpListsOptions(t *testing.T) {
	for _, args := range [][]string{{"serve", "--help"}, {"serve", "-h"}} {
		code, _, stdout, _ := run(nil, args...)
		for _, want := range []string{"--data-dir", "DATA_DIR: where data lives (default ./data)", "--port"} {
			if code != ExitOK || !strings.Contains(stdout, want) {
				t.Errorf("%v: code=%d, no %q in\n%s", args, code, want, stdout)
			}
		}
	}
}

func TestHelpListsLimits(t *testing.T) {
	f := func(want bool, args ...string) {
		t.Helper()
		if _, _, stdout, _ := run(nil, args...); strings.Contains(stdout,
			"  samples of one write  100000  413 too_many_samples\n") != want {
			t.Errorf("%v: limits shown: %v, want %v, in\n%s", args, !want, want, stdout)
		}
	}
	f(false, "--help") // which lists the commands
	f(true, "serve", "--help")
	f(false, "version", "--help")
}

func TestOtherCommands(t *testing.T) {
	var files, from []string
	var options map[string]string
	program := func() Program {
		sub := &cobra.Command{
			Use: "make FILE", Short: "makes a file", PreRunE: RequireFlags("from"),
			RunE: func(cmd *cobra.Command, args []string) error {
				files = args
				_, err := io.WriteString(cmd.OutOrStdout(), "made\n")
				return err
			},
		}
		sub.Flags().StringArrayVar(&from, "from", nil, "")
		options = AddOptions(sub, []Option{{Name: "DATA_DIR"}, {Name: "PORT"}})
		tool := &cobra.Command{Use: "tool", Short: "does things"}
		tool.AddCommand(sub)
		return Program{Commands: []*cobra.Command{tool}}
	}
	f := func(args string, code int, want string) {
		t.Helper()
		var out, complaints bytes.Buffer
		if got := Run(t.Context(), strings.Fields(args), program(), &out, &complaints); got != code ||
			!strings.Contains(out.String()+complaints.String(), want) {
			t.Errorf("%q: %d %s %s; want %d %s", args, got, out.String(), complaints.String(), code, want)
		}
	}
	f("tool make x --from a --from b --data-dir d", ExitOK, "made")
	if files[0] != "x" || strings.Join(from, " ") != "a b" || !maps.Equal(options, map[string]string{"DATA_DIR": "d"}) {
		t.Errorf("arguments %v, --from %v, options %v", files, from, options)
	}
	f("tool make x", ExitUsage, "--from is missing")
	f("tool make --from a", ExitUsage, "needs FILE")
	f("tool make x y --from a", ExitUsage, `unknown argument "y"`)
	f("tool", ExitUsage, "needs a command")
	f("tool break", ExitUsage, `unknown command "break"`)
	f("tol", ExitUsage, `unknown command "tol"; did you mean tool?`)
	f("tool make", ExitUsage, "raftmetrics tool make --help shows how it is used")
	f("tool make --help", ExitOK, "makes a file")
}
