package main

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
)

const modulePrefix = "github.com/raftmetrics/raftmetrics/"

// suiteSkipped begins the line by which TestMain says why it runs no tests, or only some.
const suiteSkipped = "SKIPPED: "

// event is a line of go test -json.
type event struct{ Action, Package, Test, Output string }

// report collects events.
type report struct {
	// pending has the output of each running package, without that of the tests that have passed or were skipped.
	pending map[string][]event
	skipped map[string][]string // names by reason
}

// summarize prints each package's result when it ends, and at last the skipped tests. If verbose, it prints all output
// as it arrives.
func summarize(events io.Reader, out io.Writer, verbose bool) error {
	r := report{pending: map[string][]event{}, skipped: map[string][]string{}}
	for decoder := json.NewDecoder(events); decoder.More(); {
		var e event
		if err := decoder.Decode(&e); err != nil {
			return fmt.Errorf("read the output of go test -json: %w", err)
		}
		text := r.add(e)
		if verbose {
			text = e.Output
		}
		if _, err := io.WriteString(out, text); err != nil {
			return err
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(r.skipped)) {
		names := slices.Sorted(slices.Values(r.skipped[reason]))
		if _, err := fmt.Fprintf(out, "SKIPPED: %s\n    %s\n", reason, strings.Join(names, "\n    ")); err != nil {
			return err
		}
	}
	return nil
}

// add returns what to print for an event.
func (r *report) add(e event) string {
	switch {
	case e.Action == "build-output":
		return e.Output
	case e.Action == "output" && e.Test == "" && strings.HasPrefix(e.Output, suiteSkipped):
		reason := strings.TrimSpace(strings.TrimPrefix(e.Output, suiteSkipped))
		r.skipped[reason] = append(r.skipped[reason], strings.TrimPrefix(e.Package, modulePrefix))
	case e.Action == "output" && !strings.HasPrefix(e.Output, "=== "):
		r.pending[e.Package] = append(r.pending[e.Package], e)
	case e.Action == "pass" && e.Test != "":
		r.take(e.Package, e.Test)
	case e.Action == "skip" && e.Test != "":
		reason := skipReason(r.take(e.Package, e.Test))
		r.skipped[reason] = append(r.skipped[reason], strings.TrimPrefix(e.Package, modulePrefix)+" "+e.Test)
	case e.Action == "pass":
		output := r.take(e.Package, "")
		return output[strings.LastIndex(output, "\nok ")+1:]
	case e.Action == "fail" && e.Test == "":
		var output strings.Builder
		for len(r.pending[e.Package]) > 0 { // also of the tests that a panic or a timeout left unfinished
			output.WriteString(r.take(e.Package, r.pending[e.Package][0].Test))
		}
		return output.String()
	}
	return ""
}

// take removes and returns the output of a test, or with an empty name the package's own.
func (r *report) take(importPath, test string) string {
	var output strings.Builder
	isOfTest := func(e event) bool { return e.Test == test }
	for _, e := range r.pending[importPath] {
		if isOfTest(e) {
			output.WriteString(e.Output)
		}
	}
	r.pending[importPath] = slices.DeleteFunc(r.pending[importPath], isOfTest)
	return output.String()
}

var logMessage = regexp.MustCompile(`(?m)^ +\S+\.go:\d+: (.+)`)

// skipReason returns the first line of the last message that a test has logged.
func skipReason(output string) string {
	messages := logMessage.FindAllStringSubmatch(output, -1)
	if len(messages) == 0 {
		return "no reason given"
	}
	return messages[len(messages)-1][1]
}
