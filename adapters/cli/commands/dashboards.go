package commands

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/adapters/format/grafana"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

type dashboardsResponse struct {
	Dashboards []struct {
		Name              string
		Charts, Variables []struct{}
	}
}

// importedDashboard is the server's summary of an import.
type importedDashboard struct {
	Name              string
	Panels, Converted int
	Omitted, Notes    []grafana.Remark
}

func (c *factory) dashboards() *cobra.Command {
	names := c.completeFromServer(func(ctx context.Context, s *session, _ string) ([]string, error) {
		return s.dashboardNames(ctx)
	})
	add := c.clientCommand(&cobra.Command{
		Use: "import FILE [FILE...]", Short: "import dashboards from Grafana's JSON, or from an export",
		Long: "The file - is standard input. Panels that cannot be converted are omitted, and listed with the reason.",
	}, runImportDashboards)
	add.Flags().String("name", "", "the dashboard's `name`; default: the title in the file")
	add.Flags().Bool("replace", false, "replace a dashboard of the same name, with all edits to it")

	list := c.tableCommand(&cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "list the saved dashboards",
	}, runListDashboards)
	export := c.clientCommand(&cobra.Command{
		Use: "export [NAME...]", Short: "print a dashboard as JSON that can be imported again, but not into Grafana",
		Long:              "With --dir, it writes a file for each of the named dashboards, or for all of them.",
		ValidArgsFunction: names,
	}, runExportDashboards)
	export.Flags().String("dir", "", "write the files into this `directory`, overwriting files of the same names")
	export.Flags().Bool("readable", false, "write each panel's queries and settings as fields, to edit and review them")
	rm := c.clientCommand(&cobra.Command{
		Use: "rm NAME", Aliases: []string{"remove"}, Short: "remove a dashboard", ValidArgsFunction: names,
	}, runRemoveDashboard)
	c.addYesFlag(rm)

	cmd := &cobra.Command{Use: "dashboards", Short: "import, list, export and remove the console's dashboards"}
	cmd.AddCommand(add, list, export, rm)
	return cmd
}

func dashboardPath(name string) string { return "/dashboards/" + url.PathEscape(name) }

func (s *session) dashboardLink(name string) string {
	return s.URL() + "/ui/#/dashboards?name=" + url.QueryEscape(name)
}

func (s *session) dashboardNames(ctx context.Context) (names []string, err error) {
	response, err := fetchJSON[dashboardsResponse](ctx, s, client.Request{Path: "/dashboards"})
	for _, d := range response.Dashboards {
		names = append(names, d.Name)
	}
	return names, err
}

// runImportDashboards continues after a file that fails.
func runImportDashboards(ctx context.Context, s *session) error {
	if s.isSet("name") && len(s.args) > 1 {
		return fault.Field("--name", "is given for several files", "one file")
	}
	var errs []error
	sources := map[string]string{} // by the name of the dashboard
	for _, path := range s.args {
		imported, err := s.importDashboard(ctx, path)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", path, err))
			continue
		}
		if err := s.printImportedDashboard(imported); err != nil {
			return err
		}
		if earlier, ok := sources[imported.Name]; ok {
			errs = append(errs, fmt.Errorf("%s and %s have the same title, so only the second is stored; "+
				"import the first with --name", earlier, path))
		}
		sources[imported.Name] = path
	}
	if err := errors.Join(errs...); err != nil {
		return errors.New(err.Error()) // without its kind: an invalid file is no wrong usage
	}
	return nil
}

func (s *session) importDashboard(ctx context.Context, path string) (importedDashboard, error) {
	file, err := s.readDashboardFile(path)
	if err != nil {
		return importedDashboard{}, err
	}
	query := url.Values{}
	s.forward(query, "name", "replace")
	imported, err := fetchJSON[importedDashboard](ctx, s,
		client.Request{Method: http.MethodPost, Path: "/dashboards", Query: query, Body: file})
	if err == nil {
		return imported, nil
	}
	if fault.From(err).Code() == "dashboard_exists" {
		err = fmt.Errorf("%w (--name or --replace)", err)
	}
	return imported, err
}

func (s *session) readDashboardFile(path string) ([]byte, error) {
	in := s.stdin
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return nil, errors.Unwrap(err) // the caller names the path
		}
		defer func() { _ = f.Close() }() // only read
		in = f
	}
	file, err := io.ReadAll(io.LimitReader(in, grafana.FileBytesMax+1))
	if len(file) > grafana.FileBytesMax {
		return nil, grafana.ErrTooLarge
	}
	return file, err
}

func (s *session) printImportedDashboard(d importedDashboard) error {
	lines := []string{fmt.Sprintf("Imported %q: %d of %s", d.Name, d.Converted, plural(d.Panels, "panel"))}
	for _, r := range d.Omitted {
		lines = append(lines, fmt.Sprintf("  omitted %q: %s", r.Panel, show.Plain(r.Reason)))
	}
	for _, r := range d.Notes {
		if r.Panel == "" {
			lines = append(lines, "  note: "+show.Plain(r.Reason))
		} else {
			lines = append(lines, fmt.Sprintf("  note on %q: %s", r.Panel, show.Plain(r.Reason)))
		}
	}
	return s.outf("%s\n  %s", strings.Join(lines, "\n"), s.dashboardLink(d.Name))
}

func runListDashboards(ctx context.Context, s *session) error {
	_, err := fetchAndPrint(ctx, s, client.Request{Path: "/dashboards"}, func(response dashboardsResponse) *show.Table {
		t := &show.Table{Columns: []string{"name", "panels", "variables"}}
		for _, d := range response.Dashboards {
			t.Add(d.Name, len(d.Charts), len(d.Variables))
		}
		return t
	})
	return err
}

func runRemoveDashboard(ctx context.Context, s *session) error {
	name := s.args[0]
	if err := s.confirmIfTerminal(ctx, fmt.Sprintf("Remove the dashboard %q?", name)); err != nil {
		return err
	}
	if _, err := s.Fetch(ctx, client.Request{Method: http.MethodDelete, Path: dashboardPath(name)}); err != nil {
		return err
	}
	return s.outf("removed %q", name)
}
