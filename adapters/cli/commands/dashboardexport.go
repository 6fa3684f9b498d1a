package commands

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/format/chartparams"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

func runExportDashboards(ctx context.Context, s *session) error {
	readable, _ := s.cmd.Flags().GetBool("readable") // the command has these flags
	directory, _ := s.cmd.Flags().GetString("dir")
	format := dashboardFormat{readable: readable}
	if directory != "" {
		return s.exportDashboardFiles(ctx, directory, format)
	}
	if len(s.args) != 1 {
		return fault.Field("--dir", "is missing", "a directory for several dashboards, or the NAME of one")
	}
	text, err := s.exportDashboard(ctx, s.args[0], format)
	if err != nil {
		return err
	}
	out := s.rawOutput()
	_, err = out.Write(text)
	return errors.Join(err, out.Close())
}

type dashboardFormat struct{ readable bool }

// unsafeInFileName matches what a file system or a shell would take for something else than a part of a name.
var unsafeInFileName = regexp.MustCompile(`[^\pL\pN]+`)

func (s *session) exportDashboardFiles(ctx context.Context, directory string, format dashboardFormat) (err error) {
	names := s.args
	if len(names) == 0 {
		if names, err = s.dashboardNames(ctx); err != nil {
			return err
		}
	}
	//nolint:gosec // These are the user's own files, so the umask decides.
	if err := os.MkdirAll(directory, 0o777); err != nil {
		return err
	}
	taken := map[string]bool{}
	for _, name := range names {
		text, err := s.exportDashboard(ctx, name, format)
		if err != nil {
			return fmt.Errorf("export %q: %w", name, err)
		}
		stem := cmp.Or(strings.Trim(unsafeInFileName.ReplaceAllString(strings.ToLower(name), "-"), "-"), "dashboard")
		file := stem + ".json"
		for n := 2; taken[file]; n++ {
			file = fmt.Sprintf("%s.%d.json", stem, n)
		}
		taken[file] = true
		path := filepath.Join(directory, file)
		if err := os.WriteFile(path, text, 0o666); err != nil { //nolint:gosec // as for the directory
			return err
		}
		if err := s.outf("exported %q to %s", name, path); err != nil {
			return err
		}
	}
	return nil
}

// exportDashboard returns the same text for the same content, so that it can be kept in version control.
func (s *session) exportDashboard(ctx context.Context, name string, format dashboardFormat) ([]byte, error) {
	dashboard, err := fetchJSON[map[string]any](ctx, s, client.Request{Path: dashboardPath(name)})
	if err != nil {
		return nil, err
	}
	delete(dashboard, "revision")
	charts, _ := dashboard["charts"].([]any)
	for _, chart := range charts {
		fields, _ := chart.(map[string]any)
		query, _ := fields["questions"].(string)
		if parameters, ok := chartparams.Decode(query); ok && format.readable {
			fields["parameters"] = parameters
			delete(fields, "questions")
		}
	}
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	err = encoder.Encode(dashboard)
	return text.Bytes(), err
}
