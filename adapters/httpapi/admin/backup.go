package admin

import (
	"encoding/json"
	"io"
	"net/http"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

const (
	contentTypeTar = "application/x-tar"
	// backupStallMax is how long a client may take to read the next piece of a backup. There is no overall timeout,
	// because the duration depends on the size.
	backupStallMax = 30 * time.Second
)

// getBackup streams a backup of the cluster as a tar file.
func (a *API) getBackup(x *response.Exchange, r *http.Request, _ map[string]string) error {
	if _, err := params.Parse(r); err != nil {
		return err
	}
	return streamBackup(x, r, func(to io.Writer) error { return a.ports.Storage.WriteBackup(r.Context(), to) })
}

// postIncrement streams what an incremental backup needs beyond the files that the client's store has.
func (a *API) postIncrement(x *response.Exchange, r *http.Request, _ map[string]string) error {
	if _, err := params.Parse(r); err != nil {
		return err
	}
	base, err := a.readBase(x, r)
	if err != nil {
		return err
	}
	return streamBackup(x, r, func(to io.Writer) error { return a.ports.Storage.WriteIncrement(r.Context(), base, to) })
}

func (a *API) readBase(x *response.Exchange, r *http.Request) (shard.Base, error) {
	body, done := a.config.Bodies.SmallBody(x, r, admission.BodyBytesMax)
	defer done()
	content, err := io.ReadAll(body)
	if err != nil {
		return shard.Base{}, admission.ReadFault(err)
	}
	var request struct {
		Sealed []string            `json:"sealed"`
		Nodes  map[shard.ID]string `json:"nodes"`
	}
	if err := json.Unmarshal(content, &request); err != nil {
		return shard.Base{}, fault.Wrap(err, fault.Invalid, "invalid_json",
			`the body is not a JSON object such as {"sealed":["SHA256.sealed"],"nodes":{"0":"node-1"}}`)
	}
	base := shard.Base{Sealed: shard.SealedSet{}, Nodes: request.Nodes}
	for _, name := range request.Sealed {
		sum, ok := shard.ParseSealedName(name)
		if !ok {
			return shard.Base{}, fault.Field("sealed", "has an invalid name", "names of the form SHA256.sealed")
		}
		base.Sealed[sum] = true
	}
	return base, nil
}

// streamBackup responds with the tar file that write writes.
func streamBackup(x *response.Exchange, r *http.Request, write func(io.Writer) error) error {
	to := &backupStream{x: x, r: r}
	if r.Method == http.MethodHead {
		to.begin()
		return nil
	}
	// The snapshot of the first shard may take longer than the normal write timeout. This call fails only without a
	// connection.
	_ = http.NewResponseController(x).SetWriteDeadline(time.Time{})
	err := write(to)
	_ = http.NewResponseController(x).SetWriteDeadline(time.Now().Add(backupStallMax)) // for what is left to send
	if err != nil && x.Status != 0 {
		_ = http.NewResponseController(x).Flush() // The stream ends with the cause.
	}
	return err
}

// backupStream writes the response headers and then the backup. A write fails if the client stops reading.
type backupStream struct {
	x *response.Exchange
	r *http.Request
}

func (b *backupStream) begin() {
	b.x.Begin(b.r, contentTypeTar, false)
	b.x.Header().Set("Content-Disposition", `attachment; filename="raftmetrics.tar"`)
	b.x.WriteHeader(http.StatusOK)
}

// Write implements io.Writer. An empty write sends the headers.
func (b *backupStream) Write(p []byte) (int, error) {
	if b.x.Status == 0 {
		b.begin()
	}
	control := http.NewResponseController(b.x)
	_ = control.SetWriteDeadline(time.Now().Add(backupStallMax)) // as in streamBackup
	// The next snapshot may take long, and HTTP/2 ends a stream at its deadline even if no write is waiting.
	defer func() { _ = control.SetWriteDeadline(time.Time{}) }()
	n, err := b.x.Write(p)
	if err == nil && len(p) == 0 {
		err = control.Flush()
	}
	if err != nil {
		return n, response.ErrNotRead.WithCause(err)
	}
	return n, nil
}
