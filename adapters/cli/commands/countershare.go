package commands

import (
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// promQLFlags has the flag of `raftmetrics promql` for each detail of an error that gives the times of its query.
var promQLFlags = map[string]string{
	aggregate.DetailTime:  "--time",
	aggregate.DetailStart: "--from",
	aggregate.DetailEnd:   "--to",
	aggregate.DetailStep:  "--step",
}

// withQuotientCommand replaces the PromQL in an error about the share of a counter by the command that runs it.
func (s *session) withQuotientCommand(err error) error {
	e := fault.From(err)
	if e == nil || e.Code() != aggregate.CodeShareOfCounter {
		return err
	}
	var query string
	var flags []string
	for _, d := range e.Details() {
		text, _ := d.Value.(string)
		if d.Name == aggregate.DetailQuery {
			query = text
		} else if flag, isTime := promQLFlags[d.Name]; isTime {
			flags = append(flags, flag+"="+show.QuoteIfNeeded(text))
		}
	}
	if query == "" {
		return err
	}
	if s.isSet("timezone") {
		flags = append(flags, "--timezone="+show.QuoteIfNeeded(s.cmd.Flags().Lookup("timezone").Value.String()))
	}
	advice, _, _ := strings.Cut(e.Message(), ": ")
	return e.WithKindAndMessage(e.Kind(),
		advice+":\n  raftmetrics promql "+show.ShellWord(query)+" "+strings.Join(flags, " "))
}
