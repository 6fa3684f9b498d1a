package commands

import (
	"context"
	"net/http"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// OwnRules is the name of the rule file with the alerts about the cluster. The cluster scrapes itself while it has this file.
const OwnRules = rule.MonitorName

func (c connector) monitor() cli.Command {
	return cli.Command{
		Name: "monitor", Short: "have the cluster scrape its nodes, and send alerts about them and about targets that are down",
		Long: "Nodes that join later are scraped, too. The alerts are the rule file " + OwnRules + " of the cluster: `raftmetrics rules` shows and changes it.\n" +
			"A file that is there already stays as it is.",
		Options: with(
			cli.Option{Name: "OFF", Flag: true, Switch: true, Help: "end it; what was stored stays"},
			cli.Option{Name: "REPLACE", Flag: true, Switch: true, Help: "set the alerts of this version, also where the file was changed"},
		),
		Run: c.run(func(ctx context.Context, s *session) error {
			if s.Flags["OFF"] != "" {
				_, err := s.Ask(ctx, client.Request{Method: http.MethodDelete, Path: rulesPath(OwnRules)})
				if err != nil && fault.KindOf(err) != fault.NotFound {
					return err
				}
				return s.say("the cluster does not scrape itself")
			}
			there, err := ask[ruleFilesResponse](ctx, s, client.Request{Path: "/rules"})
			if err != nil {
				return err
			}
			var f ruleFile
			if at := slices.IndexFunc(there.Files, func(f ruleFile) bool { return f.Name == OwnRules }); at >= 0 && s.Flags["REPLACE"] == "" {
				f = there.Files[at]
				s.note("the rule file %s was there, and stays as it is; --replace sets the alerts of this version", OwnRules)
			} else if f, err = ask[ruleFile](ctx, s, client.Request{
				Method: http.MethodPut, Path: rulesPath(OwnRules), Body: c.alerts, ContentType: "application/yaml",
			}); err != nil {
				return err
			}
			rules := 0
			for _, g := range f.Groups {
				rules += g.Rules
			}
			return s.say("the cluster scrapes its nodes, and follows %s; `raftmetrics alerts test` shows who gets the alerts", plural(rules, "rule"))
		}),
	}
}
