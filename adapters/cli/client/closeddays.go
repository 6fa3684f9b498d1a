package client

import (
	"context"
	"regexp"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// closedPattern finds the boundary in archive.ClosedError. Only the message has it in the errors of all protocols.
var closedPattern = regexp.MustCompile(`before (\S+), in days that are closed for the archive`)

// ClosedDays counts the samples that a command skips because their days are closed for the archive. It can learn the
// boundary from a rejection, since a token that may write need not be allowed to see the archive.
type ClosedDays struct {
	Before  *metric.Timestamp // nil while it is unknown
	Skipped int
	oldest  metric.Timestamp
}

// ArchiveDays has the dates before which days are closed, and are only in the archive. They are empty if there are none.
type ArchiveDays struct {
	ClosedBefore  string `json:"closed_before"`
	DroppedBefore string `json:"dropped_before"`
}

// ArchiveDays fetches the boundaries of the archive.
func (c *Client) ArchiveDays(ctx context.Context) (ArchiveDays, error) {
	return FetchJSON[ArchiveDays](ctx, c, Request{Path: "/cluster/archive"})
}

// ClosedBefore returns the end of the closed days, or nil if there are none.
func (c *Client) ClosedBefore(ctx context.Context) (*metric.Timestamp, error) {
	var day archive.Day
	status, err := c.ArchiveDays(ctx)
	if err != nil || status.ClosedBefore == "" {
		return nil, err
	}
	if err := day.UnmarshalText([]byte(status.ClosedBefore)); err != nil {
		return nil, err
	}
	return new(day.Start()), nil
}

// Learn reports whether an error names further closed days. The request is then worth repeating without them.
func (c *ClosedDays) Learn(err error) bool {
	if err == nil {
		return false
	}
	match := closedPattern.FindStringSubmatch(err.Error())
	if match == nil {
		return false
	}
	at, err := time.Parse(time.RFC3339Nano, match[1])
	before := metric.Timestamp(at.UnixMicro())
	if err != nil || (c.Before != nil && before <= *c.Before) {
		return false
	}
	c.Before = &before
	return true
}

// Has reports whether a time lies in a closed day.
func (c *ClosedDays) Has(at metric.Timestamp) bool { return c.Before != nil && at < *c.Before }

// Skip counts a sample if its day is closed, and reports that.
func (c *ClosedDays) Skip(at metric.Timestamp) bool {
	if !c.Has(at) {
		return false
	}
	if c.Skipped == 0 || at < c.oldest {
		c.oldest = at
	}
	c.Skipped++
	return true
}

// Err names the skipped samples, if there are any.
func (c *ClosedDays) Err() error {
	if c.Skipped == 0 {
		return nil
	}
	return archive.ClosedError("not stored: "+show.Plural(c.Skipped, "sample"), c.oldest, *c.Before)
}
