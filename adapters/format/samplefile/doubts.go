package samplefile

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Doubt is a guess against which something speaks, with the options that decide it. As an error it stops an import, and
// otherwise it is a warning.
type Doubt struct {
	Problem error
	Choices []Choice // the most likely first
}

// Choice is one way to read an input.
type Choice struct {
	Meaning string
	Flags   []Flag
	// IsCurrent says that the choice only confirms how a file with a warning is read.
	IsCurrent bool
}

// Flag is an option of the command line, without its dashes. Its values replace the given ones; none removes it.
type Flag struct {
	Name   string
	Values []string
}

// NewChoice returns a Choice that sets one flag.
func NewChoice(meaning, flag string, values ...string) Choice {
	return Choice{Meaning: meaning, Flags: []Flag{{Name: flag, Values: values}}}
}

// With returns the choice with further flags, which replace those of the same name.
func (c Choice) With(flags ...Flag) Choice {
	c.Flags = slices.DeleteFunc(slices.Clone(c.Flags), func(f Flag) bool { return Choice{Flags: flags}.Sets(f.Name) })
	c.Flags = append(c.Flags, flags...)
	return c
}

// Sets reports whether the choice has a flag.
func (c Choice) Sets(flag string) bool {
	return slices.ContainsFunc(c.Flags, func(f Flag) bool { return f.Name == flag })
}

// Choice names the columns of tags and values. Naming only one kind would change what is inferred about the other.
func (r Roles) Choice(meaning string) Choice {
	isColumn := func(tag string) bool { return !strings.Contains(tag, "=") || slices.Contains(r.All, tag) }
	if !slices.ContainsFunc(r.Tags, isColumn) {
		r.Tags = append([]string{""}, r.Tags...)
	}
	c := NewChoice(meaning, "tag", r.Tags...)
	if len(r.Values) == 0 || (len(r.Values) == 1 && r.HasColumnTag) { // A single --value would drop that tag.
		return c
	}
	return c.With(Flag{Name: "value", Values: r.Values})
}

// WithTags returns the roles in which further columns are tags.
func (r Roles) WithTags(names ...string) Roles {
	r.Tags = union(slices.Clone(r.Tags), names)
	r.Values = except(r.Values, names)
	return r
}

// withValues returns the roles in which only these columns have values.
func (r Roles) withValues(names ...string) Roles {
	r.Tags = except(r.Tags, names)
	r.Values = names
	r.HasColumnTag = false
	return r
}

func except(names, omitted []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(omitted, name) })
}

// Apply returns the options with the flags of a Doubt's choice. Constant tags do not affect how a file is read.
func (o Options) Apply(c Choice, zoneOf func(string) (*time.Location, error)) (_ Options, err error) {
	o.keepsSeries = true
	for _, flag := range c.Flags {
		switch flag.Name {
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
		case "decimal-point":
			o.Decimal = '.'
		case "decimal-comma":
			o.Decimal = ','
		default:
			return o, errors.New("no option for the flag --" + flag.Name)
		}
	}
	return o, err
}

// DoubtError is a Doubt because of which a file is not read.
type DoubtError struct{ Doubt }

// Error implements error.
func (d *DoubtError) Error() string { return d.Problem.Error() }

// Unwrap returns the problem.
func (d *DoubtError) Unwrap() error { return d.Problem }

func stop(problem error, choices ...Choice) error {
	return &DoubtError{Doubt{Problem: problem, Choices: choices}}
}

// doubt returns a Doubt whose problem is a sentence.
func doubt(choices []Choice, problem ...string) Doubt {
	return Doubt{Problem: fault.New(fault.Invalid, "invalid_file", strings.Join(problem, "")), Choices: choices}
}
