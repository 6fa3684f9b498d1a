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
			file, err := os.Create(filepath.Join(b.TempDir(), "input"))
			if err != nil {
				b.Fatal(err)
			}
			out := bufio.NewWriter(file)
			_, _ = out.WriteString(format.header) // Flush returns the error.
			series := importSeries
			for i := range testseed.Cases(b, importSamples) {
				_, _ = fmt.Fprintf(out, format.line, i%series, i*7919%10007, 1_700_000_000+i/series*60)
			}
			if err := errors.Join(out.Flush(), file.Close()); err != nil {
				b.Fatal(err)
			}
			compareImports(b, file.Name())
		})
	}
	b.Run("prometheus", func(b *testing.B) { compareImports(b, writeBlocks(b)) })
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
	if *releaseFlag != "" {
		b.Run("before", func(b *testing.B) { measureImport(b, *releaseFlag, path) })
	}
	b.Run("now", func(b *testing.B) { measureImport(b, nodetest.Binary(), path) })
}

func measureImport(b *testing.B, binary, file string) {
	b.Helper()
	for b.Loop() {
		p, err := node.Start(b.Context(), binary, b.TempDir())
		if err != nil {
			b.Fatal(err)
		}
		for _, pass := range []struct{ name, want string }{{"first", "stored %d "}, {"again", "stored 0 of %d "}} {
			if binary == *releaseFlag { // It may not tell added from present.
				pass.want = " %d samples"
			}
			cmd := exec.CommandContext(b.Context(), binary, "import", file, "--server", p.URL, "--token", node.Token)
			began, cpu := time.Now(), node.CPUOf(p.PID())
			out, err := cmd.CombinedOutput()
			if err != nil || !strings.Contains(string(out), fmt.Sprintf(pass.want, testseed.Cases(b, importSamples))) {
				b.Errorf("%v: %s", err, out)
				break
			}
			client := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
			b.ReportMetric(time.Since(began).Seconds(), pass.name+"-s")
			b.ReportMetric(client.Seconds(), pass.name+"-client-cpu-s")
			b.ReportMetric((node.CPUOf(p.PID()) - cpu).Seconds(), pass.name+"-server-cpu-s")
			if usage, ok := cmd.ProcessState.SysUsage().(*syscall.Rusage); ok {
				b.ReportMetric(float64(usage.Maxrss>>10), pass.name+"-client-MiB")
			}
		}
		p.Kill()
	}
}
