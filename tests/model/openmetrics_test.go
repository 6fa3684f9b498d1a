package model

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
)

// readOpenMetrics expects one line for each series and millisecond of the model, with one of its values.
func (w *world) readOpenMetrics() error {
	q := w.query([]oracle.Kind{untimed, oracle.Gauge, oracle.Counter, oracle.Events})
	if len(w.samples[q.Kind]) == 0 {
		return errSkip
	}
	q.Function = "" // An export needs no samples before its range.
	args := []string{
		"export", string(q.Kind), "-o", "openmetrics",
		"--from", stamp(q.From), "--to", stamp(q.Until.Add(-time.Millisecond)),
	}
	if q.Host != "" {
		args = append(args, "--tag", "host="+q.Host)
	}
	return w.read(w.reachOf(q), func(ctx context.Context, c *node.Client) error {
		out, err := output(ctx, c, nodetest.Binary(), args...)
		if err != nil {
			return err
		}
		return compareOpenMetrics(string(out), q.Kind, selected(w.samples, q))
	})
}

// output runs a command and returns its standard output, also if it fails.
func output(ctx context.Context, c *node.Client, program string, args ...string) ([]byte, error) {
	var errs strings.Builder
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = []string{"RAFTMETRICS_SERVER=" + c.URL(), "AUTH_TOKEN=" + node.Token}
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		return out, fmt.Errorf("%v: %w: %s", args, err, &errs)
	}
	return out, nil
}

func compareOpenMetrics(text string, kind oracle.Kind, samples []oracle.Sample) error {
	want := map[string][]float64{}
	for _, s := range samples {
		key := fmt.Sprintf("%s{host=%q} %d", kind, s.Host, s.At.UnixMilli())
		want[key] = append(want[key], s.Value)
	}
	text, complete := strings.CutSuffix(text, "# EOF\n")
	for line := range strings.Lines(text) {
		var (
			series         string
			value, seconds float64
		)
		if _, err := fmt.Sscan(line, &series, &value, &seconds); err != nil {
			return fmt.Errorf("the export has the malformed line %q", line)
		}
		key := series + " " + strconv.FormatInt(int64(seconds*1000), 10)
		if !slices.Contains(want[key], value) {
			return fmt.Errorf("the export has %q, want one of %v", line, want[key])
		}
		delete(want, key)
	}
	if !complete || len(want) > 0 {
		return fmt.Errorf("the export lacks %d samples of %s; it has its end: %v", len(want), kind, complete)
	}
	return nil
}
