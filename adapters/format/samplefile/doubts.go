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

// Apply returns the options with the flags of a Doubt's choice. Constant tags do not affect how a file is read.
func (o Options) Apply(c guess.Choice, zoneOf func(string) (*time.Location, error)) (_ Options, err error) {
	o.keepsSeries = true
	for _, flag := range c.Flags {
		switch flag.Name {
		case "header":
			o.Header, err = ParseHeader(flag.Values[0])
		case "time":
			o.Times = flag.Values
		case "value":
			o.Values = flag.Values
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

func stop(problem error, choices ...guess.Choice) error {
	return &guess.DoubtError{Doubt: guess.Doubt{Problem: problem, Choices: choices}}
}

// doubt returns a Doubt whose problem is a sentence.
func doubt(choices []guess.Choice, problem ...string) guess.Doubt {
	return guess.Doubt{Problem: fault.New(fault.Invalid, "invalid_file", strings.Join(problem, "")), Choices: choices}
}
