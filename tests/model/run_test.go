package model

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

var (
	errSkip  = errors.New("the step does not apply")
	errCrash = errors.New("a node crashed")
	// errClusterEnded is no finding: the manual's remedy has saved the samples, and left no cluster for further steps.
	errClusterEnded = errors.New("the cluster was replaced by recover")
)

// run executes a script, and then settles. It returns "" or the kind of its first finding: "crash" or a step's name.
func run(t *testing.T, s script, total *tally) (first string) {
	t.Helper()
	w := newWorld(t, s, total)
	must(t, w.start(w.Nodes...))
	must(t, w.awaitWhole())
	must(t, w.await(0, w.readLevel))
	done := script{features: s.features}
	defer func() {
		total.addRun(time.Since(w.began))
		t.Logf("%d steps with %v; %v", len(done.steps), s.features, w.growth)
		if !s.drawn && first == "" {
			t.Logf("what the script did:\n%s", done)
		}
	}()
	var failed []string
	for i, st := range slices.Concat(s.steps, []step{{name: "settle"}}) {
		isLate := (s.drawn && total.isOver()) || time.Since(w.began) > runMax
		if (isLate && i < len(s.steps)) || slices.Contains(failed, st.name) {
			continue
		}
		err := w.execute(&st, i+1)
		if errors.Is(err, errSkip) {
			continue
		}
		done.steps = append(done.steps, st)
		total.count(st.name)
		if err == nil {
			continue
		}
		if errors.Is(err, errClusterEnded) {
			t.Logf("%s: %v", st.name, err)
			break
		}
		if errors.Is(err, errCrash) {
			st.name = "crash"
		}
		first = cmp.Or(first, st.name)
		failed = append(failed, st.name)
		w.report(done, fmt.Errorf("%s: %w", st.name, err))
		w.step = &step{}
		// After a failed operation, the model does not know what has changed.
		isOperation := slices.ContainsFunc(operations, func(r row) bool { return r.name == st.name })
		if !*continueFlag || isOperation || w.healAndAudit() != nil {
			break
		}
	}
	return first
}

// execute takes a step, and notes in it what it did.
func (w *world) execute(st *step, number int) error {
	r := rowNamed(st.name)
	lacks := func(feature string) bool { return !w.has(feature) }
	if slices.ContainsFunc(strings.Fields(r.needs), lacks) ||
		(w.runsRelease() && slices.Contains(fixedSinceRelease, r.name)) {
		return errSkip
	}
	w.step = st
	w.rand = stream(st.seed, st.name)
	w.turn = w.rand.IntN(12)
	st.note = time.Now().UTC().Format("15:04:05.0")
	stop := w.progress.watch(os.Stdout, fmt.Sprintf("%s: step %d, %s,", w.t.Name(), number, st.name))
	defer stop()
	if w.panels == nil {
		w.panels = drawPanels(stream(st.seed, "panels"))
	}
	err := r.do(w)
	if err == nil && !slices.ContainsFunc(readers, func(reader row) bool { return reader.name == r.name }) {
		err = w.glance()
	}
	if w.ctx.Err() != nil {
		return fmt.Errorf("%w; the step has ended with: %s", context.Cause(w.ctx), fmt.Sprint(err))
	}
	w.growth.sample(w)
	return cmp.Or(w.checkProcesses(), w.checkNotifications(), err)
}

// stacks matches the lines that a node logs for an overdue step. They name the functions that catch panics.
var stacks = regexp.MustCompile(`"stack":".*"message":"goroutines"`)

// checkProcesses finds nodes that have exited or logged a panic.
func (w *world) checkProcesses() error {
	for _, n := range w.Nodes {
		if n.Process == nil || w.doomed[n] {
			continue
		}
		log := stacks.ReplaceAllString(n.Process.Log(), "")
		if at := strings.Index(log, "panic"); at >= 0 {
			return fmt.Errorf("%w: %s logs %.1500s", errCrash, n.Name, log[at:])
		}
		select {
		case <-n.Process.Exited():
			return fmt.Errorf("%w: %s has exited after %s", errCrash, n.Name, log[max(0, len(log)-1500):])
		default:
		}
	}
	return nil
}

func (w *world) report(done script, finding error) {
	w.t.Errorf("finding after %.1f minutes, with the faults %v: %.3000v",
		time.Since(w.total.began).Minutes(), w.faultNames(), finding)
	if *logsFlag == "" {
		var logs strings.Builder
		w.Logs(&logs)
		w.t.Logf("%s\nreplay this with -run Scripts -script FILE, and add -shorten:\n%s", &logs, done)
		return
	}
	name := strings.NewReplacer("TestModel/", "", "TestScripts/", "", "/", "-").Replace(w.t.Name())
	dir := filepath.Join(*logsFlag, fmt.Sprint(name, "-", len(done.steps)))
	files := map[string]string{"script": done.String(), "notifications": fmt.Sprint(w.inbox.received())}
	for _, n := range w.Nodes {
		files[n.Name+".log"] = w.pastLogs[n]
		if n.Process != nil {
			files[n.Name+".log"] += n.Process.Log()
		}
	}
	must(w.t, os.MkdirAll(dir, 0o700))
	for name, content := range files {
		must(w.t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	w.t.Logf("replay it with -script %s, and add -shorten", filepath.Join(dir, "script"))
}
