package client

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/native"
	"github.com/raftmetrics/raftmetrics/domain/merge"
)

// ImportResponse is that of POST /import.
type ImportResponse struct {
	Added, Present, Replaced, Overwritten, Differing, Conflicts, Rejected, Unknown int

	Oldest    time.Time
	Conflict  string
	Rejection struct{ Code, Message string }
}

// AddCounts adds the counts of another response, and keeps the first rejection.
func (r *ImportResponse) AddCounts(o ImportResponse) {
	r.Added += o.Added
	r.Present += o.Present
	r.Replaced += o.Replaced
	r.Overwritten += o.Overwritten
	r.Differing += o.Differing
	r.Conflicts += o.Conflicts
	r.Rejected += o.Rejected
	r.Unknown += o.Unknown
	r.Rejection = cmp.Or(r.Rejection, o.Rejection)
}

// Stored returns the number of samples that were written, or may have been.
func (r *ImportResponse) Stored() int { return r.Added + r.Replaced + r.Unknown }

// Import sends the body and query of r, and repeats them while the server is busy.
func (c *Client) Import(ctx context.Context, mode merge.Mode, r Request) (result ImportResponse, _ error) {
	r.Method, r.Path = http.MethodPost, "/import"
	r.Query.Set("mode", native.ModeNames[mode])
	isRepeated := false
	text, err := c.repeat(ctx, r, func(err error) bool {
		if isThrottled(err) {
			return true
		}
		isRepeated = !r.Query.Has("dry_run")
		// For a dry run, retries would only delay the message about an archive that hangs.
		return IsBusy(err) && isRepeated
	})
	if err != nil {
		return result, err
	}
	err = json.Unmarshal(text, &result)
	if isRepeated { // An earlier attempt may have stored them.
		result.Unknown += result.Present
		result.Present = 0
	}
	return result, err
}
