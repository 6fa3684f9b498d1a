package webhook

import (
	"context"
	"io"
	"net/http"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Call sends a GET request, and returns nil if the answer is a success. Its errors are those of Post.
func (w *Webhook) Call(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, postMax)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, w.address.String(), http.NoBody)
	if err != nil {
		return fault.New(fault.Unprocessable, "webhook_refused", w.Name()+" cannot be called")
	}
	req.Header.Set("User-Agent", "RaftMetrics")
	response, err := w.client.Do(req)
	if err != nil {
		return w.unreached(ctx, err)
	}
	defer func() { _ = response.Body.Close() }()
	said, _ := io.ReadAll(io.LimitReader(response.Body, responseBytesMax)) // the status counts
	return w.judge(response, said)
}
