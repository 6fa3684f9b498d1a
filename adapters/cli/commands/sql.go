package commands

import (
	"context"
	"encoding/csv"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

type sqlOptions struct {
	spreadsheet bool
	parameters  []string
}

func (c *factory) sql() *cobra.Command {
	o := &sqlOptions{}
	cmd := &cobra.Command{
		Use: "sql STATEMENT", Short: "run a SELECT statement, in which every metric is a table",
		Long: "Tables have the columns time and value, and one for each tag. - reads the statement from " +
			"standard input.",
	}
	c.addOutputFlag(cmd,
		"output `format`: table, json, csv, parquet or arrow; default: table in a terminal, json elsewhere",
		formatTable, formatJSON, formatCSV, formatParquet, formatArrow)
	cmd.Flags().BoolVar(&o.spreadsheet, "spreadsheet", false,
		"with -o csv: prefix strings such as =1+1 with ', because spreadsheets run them as formulas")
	cmd.Flags().StringArrayVar(&o.parameters, "param", nil, "`value` of $1; repeat it for $2 and so on")
	return c.clientCommand(cmd, o.run)
}

func (o *sqlOptions) run(ctx context.Context, s *session) error {
	form := s.flags.output
	binary := form == formatParquet || form == formatArrow
	switch {
	case o.spreadsheet && form != formatCSV:
		return errSpreadsheetWithoutCSV
	case binary && cli.IsTerminal(s.stdout):
		return fault.Field("--output", "is "+form+" in a terminal", "a file: raftmetrics sql … -o "+form+" > FILE")
	case !binary:
		var err error
		if form, err = s.outputFormat(); err != nil {
			return err
		}
	}
	text := []byte(s.args[0])
	if s.args[0] == "-" {
		var err error
		if text, err = io.ReadAll(s.stdin); err != nil {
			return err
		}
	}
	use := s.printRaw
	if o.spreadsheet {
		use = s.printSheet
	}
	query := url.Values{"format": {form}, "param": o.parameters}
	if form == formatTable {
		query.Set("format", formatCSV)
		use = s.printCSVAsTable
	}
	_, err := s.Do(ctx, client.Request{
		Method: http.MethodPost, Path: "/sql", Query: query, Body: text, ContentType: "application/sql",
		Header: func(h http.Header) { s.warn(h.Values("X-RaftMetrics-Warning")) },
	}, use)
	return err
}

// printCSVAsTable renders CSV as a table.
func (s *session) printCSVAsTable(from io.Reader) error {
	rows, err := csv.NewReader(from).ReadAll()
	if err != nil || len(rows) == 0 {
		return err
	}
	if slices.Equal(rows[0], []string{"explain_key", "explain_value"}) {
		return s.printPlan(rows[1:])
	}
	t := &show.Table{Columns: rows[0]}
	for _, row := range rows[1:] {
		cells := make([]any, len(row))
		for i, text := range row {
			cells[i] = text
			if _, err := strconv.ParseFloat(text, 64); err == nil {
				cells[i] = show.Numeral(text)
			} else if text == "" {
				cells[i] = nil
			}
		}
		t.Add(cells...)
	}
	return t.Text(s.stdout)
}

// printPlan prints the result of EXPLAIN, whose values have several lines.
func (s *session) printPlan(rows [][]string) error {
	for _, row := range rows {
		for line := range strings.Lines(row[1]) {
			if _, err := fmt.Fprintln(s.stdout, show.Plain(strings.TrimSuffix(line, "\n"))); err != nil {
				return err
			}
		}
	}
	return nil
}
