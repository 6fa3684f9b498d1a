package samplefile

import (
	"strings"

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
