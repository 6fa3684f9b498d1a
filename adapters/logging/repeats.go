package logging

import (
	"encoding/json"
	"io"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/rs/zerolog"
)

const (
	// repeatInterval is how long repetitions of a line are suppressed after it was written.
	repeatInterval = time.Minute
	// repeatsMax bounds the lines that are tracked. Further ones are never suppressed.
	repeatsMax = 1024
)

// RepeatFilter is a log writer that suppresses repeated lines. At most once every repeatInterval it writes the newest
// repetition of a line, with their count. Lines below level info are not filtered. It is safe for concurrent use.
type RepeatFilter struct {
	to io.Writer
	mu struct {
		sync.Mutex
		lines  map[uint64]*repeatedLine
		closed bool
	}
}

// repeatedLine is a line that was written less than repeatInterval ago.
type repeatedLine struct {
	timer  *time.Timer
	count  int    // repetitions since it was written
	newest []byte // the newest repetition
}

// NewRepeatFilter returns a filter in front of to. Close it to write the repetitions that are pending.
func NewRepeatFilter(to io.Writer) *RepeatFilter {
	r := &RepeatFilter{to: to}
	r.mu.lines = map[uint64]*repeatedLine{}
	return r
}

// Write implements io.Writer.
func (r *RepeatFilter) Write(line []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.to.Write(line)
}

// WriteLevel implements zerolog.LevelWriter.
func (r *RepeatFilter) WriteLevel(level zerolog.Level, line []byte) (int, error) {
	if level < zerolog.InfoLevel || level == zerolog.NoLevel {
		return r.Write(line)
	}
	id := lineIdentity(line)
	r.mu.Lock()
	defer r.mu.Unlock()
	if known, ok := r.mu.lines[id]; ok {
		known.count++
		known.newest = append(known.newest[:0], line...)
		return len(line), nil
	}
	if len(r.mu.lines) < repeatsMax && !r.mu.closed {
		r.mu.lines[id] = &repeatedLine{timer: time.AfterFunc(repeatInterval, func() { r.expire(id) })}
	}
	return r.to.Write(line)
}

// expire writes the repetitions of a line, if there are any. Otherwise it forgets the line.
func (r *RepeatFilter) expire(id uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	known, ok := r.mu.lines[id]
	if !ok {
		return
	}
	if known.count == 0 {
		delete(r.mu.lines, id)
		return
	}
	r.flush(known)
	known.timer.Reset(repeatInterval)
}

// flush writes the newest repetition of a line. The caller holds the lock.
func (r *RepeatFilter) flush(l *repeatedLine) {
	if end := len(l.newest) - len("}\n"); l.count > 1 && end > 0 && string(l.newest[end:]) == "}\n" {
		l.newest = append(strconv.AppendInt(append(l.newest[:end], `,"repeated":`...), int64(l.count), 10), "}\n"...)
	}
	_, _ = r.to.Write(l.newest) // there is nowhere to report a log that fails
	l.count = 0
}

// Close writes the pending repetitions. Later lines are not filtered.
func (r *RepeatFilter) Close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.closed = true
	for id, l := range r.mu.lines {
		l.timer.Stop()
		if l.count > 0 {
			r.flush(l)
		}
		delete(r.mu.lines, id)
	}
}

// incidental are the fields in which a line and its repetitions may differ.
var incidental = []string{zerolog.TimestampFieldName, "request_id", "remote", "forwarded_for", "span"}

var digits = regexp.MustCompile(`[0-9]+`)

// lineIdentity returns a hash that a line shares with its repetitions. They may differ in incidental fields, in numeric
// fields, and in numbers within messages and errors.
func lineIdentity(line []byte) (id uint64) {
	fields := map[string]json.RawMessage{}
	if json.Unmarshal(line, &fields) != nil {
		return xxhash.Sum64(line)
	}
	for name, value := range fields {
		switch {
		case slices.Contains(incidental, name), value[0] >= '0' && value[0] <= '9', value[0] == '-':
			continue
		case name == zerolog.MessageFieldName, name == zerolog.ErrorFieldName:
			value = digits.ReplaceAll(value, []byte("0"))
		}
		id += xxhash.Sum64(append([]byte(name+"="), value...)) // a sum, because the fields have no order
	}
	return id
}
