package duckdb_test

import (
	"bufio"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strconv"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// Environment variables that make the test binary run as the process to be killed.
const (
	writerDirectory    = "RAFTMETRICS_TEST_WRITER_DIRECTORY"
	installerDirectory = "RAFTMETRICS_TEST_INSTALLER_DIRECTORY"
	compactorDirectory = "RAFTMETRICS_TEST_COMPACTOR_DIRECTORY" // compacts into new files where worthwhile
	inPlaceDirectory   = "RAFTMETRICS_TEST_IN_PLACE_DIRECTORY"  // compacts in place
)

func TestMain(m *testing.M) {
	for variable, run := range map[string]func(string) error{
		writerDirectory: write, installerDirectory: installs, compactorDirectory: writeAndCompact,
		inPlaceDirectory: writeAndCompactInPlace,
	} {
		if directory := os.Getenv(variable); directory != "" {
			fmt.Fprintln(os.Stderr, run(directory))
			os.Exit(1)
		}
	}
	tier.SlowSuite(
		"TestQueriesOfMemoryDoNotWaitForACommit", "TestContract", "TestGoldenFile",
		"TestGoldenEndedFile",
	)
	goleak.VerifyTestMain(m)
}

// samplesPerFlush is the number of samples per index: several batches of the appender.
const samplesPerFlush = 5_000

// write continues from the stored index, flush after flush, and prints each durable index. It never returns.
func write(directory string) error {
	ctx := context.Background()
	s, err := duckdb.New(optionsIn(directory))
	if err != nil {
		return err
	}
	state, err := s.Open(ctx, 0)
	if err != nil {
		return err
	}
	fmt.Println(state.Index)
	for index := state.Index + 1; ; index++ {
		// The series grow with the index, so that every flush defines some.
		if err := s.Append(ctx, 0, columns(10+int(index), samplesPerFlush, index)); err != nil {
			return err
		}
		s.Cut(0, outbound.AppliedState{Index: index, Term: 1, Machine: []byte(strconv.FormatUint(index, 10))})
		durable, err := s.Flush(ctx, 0)
		if err != nil {
			return err
		}
		fmt.Println(durable)
	}
}

// TestKilled kills a writing process at random moments, repeatedly on one directory: what it reported as durable
// is stored, and any other flush is stored completely or not at all.
func TestKilled(t *testing.T) {
	seed := testseed.Get(t)
	random := rand.New(rand.NewPCG(seed, 0))
	n := newNode(t, duckdb.Options{})
	for range 12 {
		reported := killed(t, writerDirectory, n.options.Directory, 1+random.IntN(4),
			time.Duration(random.IntN(60_000))*time.Microsecond)
		s := start(t, n)
		state := open(t, s, 0)
		if state.Index < reported || string(state.Machine) != machineOf(state.Index) {
			t.Fatalf("state %d with %q, want at least %d", state.Index, state.Machine, reported)
		}
		count, sum, err := totals(t, s, 0)
		i := state.Index
		if err != nil || count != i*samplesPerFlush || sum != float64(i*(i+1)/2*samplesPerFlush) {
			t.Fatalf("at %d: count=%d sum=%v, %v", i, count, sum, err)
		}
		stop(t, n)
	}
}

func machineOf(index uint64) string {
	if index == 0 {
		return ""
	}
	return strconv.FormatUint(index, 10)
}

// killed runs the process that variable selects until it has printed lines indexes, and a random time longer. It
// returns the last index that the process has printed.
func killed(t *testing.T, variable, directory string, lines int, later time.Duration) (reported uint64) {
	t.Helper()
	child := exec.CommandContext(t.Context(), os.Args[0])
	child.Env = append(os.Environ(), variable+"="+directory)
	child.Stderr = os.Stderr
	out, err := child.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	seen := 0
	for scanner := bufio.NewScanner(out); scanner.Scan(); {
		if reported, err = strconv.ParseUint(scanner.Text(), 10, 64); err != nil {
			t.Fatal(err)
		}
		seen++
		if seen == lines {
			time.AfterFunc(later, func() { _ = child.Process.Kill() })
		}
	}
	_ = child.Wait() // The error only reports the kill.
	if seen < lines {
		t.Fatalf("the writer printed %d lines, want at least %d", seen, lines)
	}
	return reported
}
