package commands

import (
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// withQuotientCommand replaces the PromQL in an error about the share of a counter by the command that runs it.
func (s *session) withQuotientCommand(err error) error {
	e := fault.From(err)
	if e == nil || e.Code() != aggregate.CodeShareOfCounter {
		return err
	}
	advice, _, _ := strings.Cut(e.Message(), ": ")
	for _, d := range e.Details() {
		if query, ok := d.Value.(string); ok && d.Name == aggregate.DetailQuery {
			words := append([]string{"raftmetrics promql", shellWord(query)}, s.timeFlagsForPromQL()...)
			return e.WithKindAndMessage(e.Kind(), advice+":\n  "+strings.Join(words, " "))
		}
	}
	return err
}

// timeFlagsForPromQL returns the flags with which `raftmetrics promql` covers the range of `raftmetrics query`.
func (s *session) timeFlagsForPromQL() (words []string) {
	add := func(name, own string) {
		if s.isSet(own) {
			words = append(words, "--"+name+"="+quoteIfNeeded(s.cmd.Flags().Lookup(own).Value.String()))
		}
	}
	if s.isSet("window") && s.isSet("from") {
		add("from", "from")
		add("to", "to")
		add("step", "window")
	} else {
		add("time", "to")
	}
	add("timezone", "timezone")
	return words
}
