package commands

import (
	"context"
	"encoding/json"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/compare"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

type compareOptions struct {
	token     string
	tolerance float64
}

func (c *factory) compareCommand() *cobra.Command {
	var o compareOptions
	cmd := &cobra.Command{
		Use: "compare URL", Short: "compare targets, series, rules and alerts with a running Prometheus",
		Long: "The command changes nothing. It reports only differences that persist for five comparisons in a row,\n" +
			"since the servers scrape at different times.\n" +
			"The exit code is 3 if there are differences other than the known, harmless ones.",
	}
	cmd.Flags().StringVar(&o.token, "prometheus-token", "",
		"bearer `token` for Prometheus; put a user and password into the URL")
	cmd.Flags().Float64Var(&o.tolerance, "tolerance", 0.01,
		"`fraction` by which results of rules may differ, beyond their variation between scrapes")
	return c.tableCommand(cmd, o.run)
}

func (o *compareOptions) run(ctx context.Context, s *session) error {
	if _, err := s.outputFormat(); err != nil {
		return err
	}
	if !(o.tolerance >= 0 && o.tolerance < 1) {
		return fault.Field("--tolerance", "is out of range", "a fraction below 1, such as 0.05")
	}
	prometheus, err := client.NewPrometheus("the argument", client.Server{URL: s.args[0], Token: o.token})
	if err != nil {
		return err
	}
	defer prometheus.Close()
	report, err := compare.Run(ctx, compare.Config{
		Prometheus: prometheus, Cluster: s.Client, Tolerance: o.tolerance, Notef: s.notef,
	})
	if err != nil {
		return err
	}
	text, err := json.Marshal(report)
	if err != nil {
		return err
	}
	if err := s.print(append(text, '\n'), func() *show.Table { return differenceTable(report) }); err != nil {
		return err
	}
	s.notef("compared %s, %d series, %s and %s with Prometheus %s", plural(report.Targets, "target"), report.Series,
		plural(report.Rules, "rule"), plural(report.Alerts, "alert"), show.Plain(report.Version))
	if count := report.Unexpected(); count > 0 {
		return cli.FoundError(plural(count, "unexpected difference"))
	}
	s.notef("no unexpected differences")
	return nil
}

func differenceTable(report compare.Report) *show.Table {
	t := &show.Table{Columns: []string{"kind", "subject", "prometheus", "raftmetrics", "explanation"}}
	for _, d := range report.Differences {
		if d.Known {
			d.Explanation = "known: " + d.Explanation
		}
		t.Add(d.Kind, d.Subject, d.Prometheus, d.Cluster, d.Explanation)
	}
	return t
}
