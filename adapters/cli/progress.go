package cli

import (
	"fmt"
	"io"
	"time"

	"github.com/schollz/progressbar/v3"
)

// Progress reports the progress of a long command: a bar with rate and remaining time on a terminal, one line per step
// elsewhere. It is not safe for concurrent use.
type Progress struct {
	out   io.Writer
	bar   *progressbar.ProgressBar // nil unless out is a terminal
	ended bool
}

const (
	progressInterval = 200 * time.Millisecond
	// progressDelay delays the bar, so that quick commands do not flicker.
	progressDelay = 500 * time.Millisecond
)

// NewProgress returns a Progress on out. total is the number of bytes, -1 if it is unknown.
func NewProgress(out io.Writer, total int64) *Progress {
	p := &Progress{out: out}
	if IsTerminal(out) {
		p.bar = progressbar.NewOptions64(total,
			progressbar.OptionSetWriter(delayedWriter{out, time.Now().Add(progressDelay)}),
			progressbar.OptionShowBytes(true), progressbar.OptionUseIECUnits(true),
			progressbar.OptionThrottle(progressInterval), progressbar.OptionClearOnFinish(),
			progressbar.OptionSetPredictTime(true),
			progressbar.OptionFullWidth())
	}
	return p
}

// delayedWriter discards writes before a given time.
type delayedWriter struct {
	out  io.Writer
	from time.Time
}

// Write implements io.Writer.
func (w delayedWriter) Write(b []byte) (int, error) {
	if time.Now().Before(w.from) {
		return len(b), nil
	}
	return w.out.Write(b)
}

// Step reports the beginning of a step.
func (p *Progress) Step(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if p.bar != nil {
		p.bar.Describe(text)
		return
	}
	_, _ = fmt.Fprintln(p.out, text) // best effort
}

// Expect sets the total number of bytes. It ignores 0.
func (p *Progress) Expect(total int64) {
	if p.bar != nil && total > 0 {
		p.bar.ChangeMax64(total)
	}
}

// Count adds completed bytes.
func (p *Progress) Count(bytes int64) {
	if p.bar != nil {
		_ = p.bar.Add64(bytes) // a display error must not stop the work
	}
}

// Reader wraps from to count the bytes that are read.
func (p *Progress) Reader(from io.Reader) io.Reader {
	if p.bar == nil {
		return from
	}
	return io.TeeReader(from, counter{p})
}

type counter struct{ progress *Progress }

// Write implements io.Writer.
func (c counter) Write(b []byte) (int, error) {
	c.progress.Count(int64(len(b)))
	return len(b), nil
}

// End removes the bar. Further calls do nothing.
func (p *Progress) End() {
	if p.bar != nil && !p.ended {
		p.ended = true
		// The library redraws every 100 ms until it has drawn a full bar, and Finish skips drawing an empty one.
		_ = p.bar.Finish()
		p.bar.Describe("")
	}
}
