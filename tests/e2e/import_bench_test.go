package e2e

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/promblock"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

const (
	importSamples = 1_000_000
	importSeries  = 1000 // each with a sample a minute
)

// BenchmarkImport imports a file into an empty node, and then again. CASES=10 has ten million samples.
func BenchmarkImport(b *testing.B) {
	for _, format := range []struct{ name, header, line string }{
		{"csv", "host,cpu,time\n", "web-%d,%d,%d\n"},
		{"influx", "", "cpu,host=web-%d value=%d %d\n"},
	} {
		b.Run(format.name, func(b *testing.B) {
			compareImports(b, writeLines(b, format.header, testseed.Cases(b, importSamples), func(i int) string {
				return fmt.Sprintf(format.line, i%importSeries, i*7919%10007, 1_700_000_000+i/importSeries*60)
			}))
		})
	}
	b.Run("prometheus", func(b *testing.B) { compareImports(b, writeBlocks(b)) })
}

// BenchmarkBackfill imports the file of one host into a node that has a million samples of 5,000 hosts in the same
// time: first of a new host, and then of one whose stored samples have a gap. CASES=10 has ten million.
func BenchmarkBackfill(b *testing.B) {
	const hosts, header = 5000, "host,cpu,time\n"
	minutes := max(4, testseed.Cases(b, importSamples)/hosts)
	gapFrom, gapTo := minutes/4, minutes/2
	row := func(host, minute int) string {
		return fmt.Sprintf("web-%d,%d,%d\n", host, (minute*hosts+host)*7919%10007, 1_700_000_000+minute*60)
	}
	fleet := writeLines(b, header, hosts*minutes, func(i int) string {
		host, minute := i%hosts, i/hosts
		if host == 0 && gapFrom <= minute && minute < gapTo {
			return ""
		}
		return row(host, minute)
	})
	fileOf := func(host int) string {
		return writeLines(b, header, minutes, func(minute int) string { return row(host, minute) })
	}
	compareVersions(b, func(v importVersion) {
		v.run("import", fleet)
		v.run("flush")
		v.measure("new", fileOf(hosts), fmt.Sprintf("stored %d samples", minutes))
		v.measure("gap", fileOf(0), fmt.Sprintf("stored %d of %d samples", gapTo-gapFrom, minutes))
	})
}

// writeLines returns the path of a new file.
func writeLines(b *testing.B, header string, count int, line func(i int) string) string {
	b.Helper()
	file, err := os.Create(filepath.Join(b.TempDir(), "input"))
	if err != nil {
		b.Fatal(err)
	}
	out := bufio.NewWriter(file)
	_, _ = out.WriteString(header) // Flush returns the error.
	for i := range count {
		_, _ = out.WriteString(line(i))
	}
	if err := errors.Join(out.Flush(), file.Close()); err != nil {
		b.Fatal(err)
	}
	return file.Name()
}

// writeBlocks returns a data directory of Prometheus with the samples of BenchmarkImport.
func writeBlocks(b *testing.B) string {
	b.Helper()
	const samplesPerSeries = 480 // in a block
	directory, series, samples := b.TempDir(), importSeries, testseed.Cases(b, importSamples)
	for i := 0; i < samples; {
		if err := promblock.Write(b.Context(), directory, func(a storage.Appender) (err error) {
			for end := min(i+samplesPerSeries*series, samples); i < end && err == nil; i++ {
				_, err = a.Append(0, labels.FromStrings("__name__", "cpu", "host", fmt.Sprint("web-", i%series)),
					int64(1_700_000_000+i/series*60)*1000, float64(i*7919%10007))
			}
			return err
		}); err != nil {
			b.Fatal(err)
		}
	}
	return directory
}

func compareImports(b *testing.B, path string) {
	b.Helper()
	samples := testseed.Cases(b, importSamples)
	compareVersions(b, func(v importVersion) {
		v.measure("first", path, fmt.Sprintf("stored %d samples", samples))
		v.measure("again", path, fmt.Sprintf("stored 0 of %d samples", samples))
	})
}

// compareVersions runs some imports on an empty node of the last release, if -release names it, and of this version.
func compareVersions(b *testing.B, imports func(importVersion)) {
	b.Helper()
	for _, version := range []struct{ name, binary string }{{"before", *releaseFlag}, {"now", nodetest.Binary()}} {
		if version.binary == "" {
			continue
		}
		b.Run(version.name, func(b *testing.B) {
			for b.Loop() {
				p, err := node.Start(b.Context(), version.binary, b.TempDir())
				if err != nil {
					b.Fatal(err)
				}
				b.Cleanup(p.Kill)
				imports(importVersion{b: b, binary: version.binary, node: p})
				p.Kill()
			}
		})
	}
}

// importVersion is a program, and a node of its version.
type importVersion struct {
	b      *testing.B
	binary string
	node   *node.Process
}

// run runs a command, which must succeed.
func (v importVersion) run(args ...string) (output string, _ *os.ProcessState) {
	v.b.Helper()
	cmd := exec.CommandContext(v.b.Context(), v.binary, append(args, "--server", v.node.URL, "--token", node.Token)...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		v.b.Fatalf("%v: %s", err, out)
	}
	return string(out), cmd.ProcessState
}

// measure reports the costs of an import whose summary must contain want. The node's peak memory is that of its life.
func (v importVersion) measure(name, path, want string) {
	v.b.Helper()
	began, cpu := time.Now(), node.CPUOf(v.node.PID())
	output, state := v.run("import", path)
	if !strings.Contains(output, want) {
		v.b.Fatalf("%s: got %s, want %s", name, output, want)
	}
	v.b.ReportMetric(time.Since(began).Seconds(), name+"-s")
	v.b.ReportMetric((state.UserTime() + state.SystemTime()).Seconds(), name+"-client-cpu-s")
	v.b.ReportMetric((node.CPUOf(v.node.PID()) - cpu).Seconds(), name+"-server-cpu-s")
	if usage, ok := state.SysUsage().(*syscall.Rusage); ok {
		v.b.ReportMetric(float64(usage.Maxrss>>10), name+"-client-MiB")
	}
	if memory, err := node.MemoryOf(v.node.PID()); err == nil {
		v.b.ReportMetric(float64(memory.Peak>>20), name+"-server-MiB")
	}
}
