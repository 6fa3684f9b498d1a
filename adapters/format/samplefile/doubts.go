package samplefile

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/guess"
)

func except(names, omitted []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(omitted, name) })
}

// Apply returns the options with the flags of a choice. Constant tags do not affect how a file is read.
func (o Options) Apply(c guess.Choice, zoneOf func(string) (*time.Location, error)) (_ Options, err error) {
	o.keepsSeries = true
	o.decided = c.Decides
	for _, flag := range c.Flags {
		switch flag.Name {
		case "header":
			o.Header, err = ParseHeader(flag.Values[0])
		case "time":
			o.Times = flag.Values
		case "value":
			o.advisedValues = except(flag.Values, o.Values)
			o.Values = flag.Values
		case "duration":
			o.Durations = flag.Values
		case "tag":
			o.advisedTags = except(flag.Values, o.Tags)
			o.Tags = flag.Values
		case "metric":
			o.Metric = flag.Values[0]
		case "time-format":
			o.TimeFormat = flag.Values[0]
		case "repeated-hour":
			o.RepeatedHour = flag.Values[0]
		case "time-zone":
			o.Zone, err = zoneOf(flag.Values[0])
		case "encoding":
			o.Encoding = flag.Values[0]
		case "add":
			o.Adds = true
		case "no-comments":
			o.NoComments = true
		case "skip-text":
			o.SkipText = true
		case "decimal-point":
			o.Decimal = '.'
		case "decimal-comma":
			o.Decimal = ','
		default:
			return o, errors.New("no option for the flag --" + flag.Name)
		}
		if err != nil {
			return o, err
		}
	}
	return o, nil
}

// decidesByTags reports whether named tags answer a doubt: the user has named them, or a choice about this doubt has.
func (o Options) decidesByTags(doubt string) bool {
	return len(except(o.Tags, o.advisedTags)) > 0 || slices.Contains(o.decided, doubt)
}

func stop(problem error, choices ...guess.Choice) error {
	return &guess.DoubtError{Problem: problem, Choices: choices}
}

// doubt returns a stop whose problem is a sentence.
func doubt(choices []guess.Choice, problem ...string) error {
	return stop(fault.New(fault.Invalid, "invalid_file", strings.Join(problem, "")), choices...)
}
