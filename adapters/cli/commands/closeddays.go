package commands

import (
	"context"
	"regexp"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// closedPattern finds the boundary in archive.ClosedError. Only the message has it in the errors of all protocols.
var closedPattern = regexp.MustCompile(`before (\S+), in days that are closed for the archive`)

// closedDays counts the samples that a command skips because their days are closed for the archive. It can learn the
// boundary from a rejection, since a token that may write need not be allowed to see the archive.
type closedDays struct {
	before  *metric.Timestamp // nil while it is unknown
	skipped int
	oldest  metric.Timestamp
}

// closedBefore returns the end of the closed days, or nil if there are none or the server does not tell.
func (s *session) closedBefore(ctx context.Context) *metric.Timestamp {
	var day archive.Day
	status, err := fetchJSON[archiveResponse](ctx, s, client.Request{Path: archivePath})
	if err != nil || day.UnmarshalText([]byte(status.ClosedBefore)) != nil {
		return nil
	}
	return new(day.Start())
}

// learn reports whether an error names further closed days. The request is then worth repeating without them.
func (c *closedDays) learn(err error) bool {
	if err == nil {
		return false
	}
	match := closedPattern.FindStringSubmatch(err.Error())
	if match == nil {
		return false
	}
	at, err := time.Parse(time.RFC3339Nano, match[1])
	before := metric.Timestamp(at.UnixMicro())
	if err != nil || (c.before != nil && before <= *c.before) {
		return false
	}
	c.before = &before
	return true
}

func (c *closedDays) has(at metric.Timestamp) bool { return c.before != nil && at < *c.before }

// skip counts a sample if its day is closed, and reports that.
func (c *closedDays) skip(at metric.Timestamp) bool {
	if !c.has(at) {
		return false
	}
	if c.skipped == 0 || at < c.oldest {
		c.oldest = at
	}
	c.skipped++
	return true
}

// err names the skipped samples, if there are any.
func (c *closedDays) err() error {
	if c.skipped == 0 {
		return nil
	}
	return archive.ClosedError("not stored: "+plural(c.skipped, "sample"), c.oldest, *c.before)
}
