package releases

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/s3test"
	"github.com/raftmetrics/raftmetrics/tests/support/writesink"
)

// storedArchive is the file in the folder of a release that holds the objects of its archive, by key.
const storedArchive = "archive.json.zst"

// routingFile sends each alert to a webhook, once.
const routingFile = `route: {receiver: hook, group_by: [alertname], group_wait: 0s, group_interval: 1s, repeat_interval: 50y}
receivers: [{name: hook, webhook_configs: [{url: %q}]}]
`

// services are what a node depends on besides its data directory.
type services struct {
	hook, routed *webhook
	bucket       *s3test.Server
	destination  *writesink.Sink // of remote write
	environment  []string        // of a node that uses them
}

// serviceOptions configure startServices.
type serviceOptions struct {
	rejected string // the alert whose notifications fail
	routing  bool
	sending  bool
}

func startServices(t *testing.T, o serviceOptions) *services {
	t.Helper()
	s := &services{hook: startWebhook(t, o.rejected), routed: startWebhook(t, o.rejected), bucket: s3test.Start(t)}
	s.environment = append([]string{"ALERT_WEBHOOK_URL=" + s.hook.url}, memberEnvironment...)
	for name, value := range s.bucket.Env() {
		s.environment = append(s.environment, name+"="+value)
	}
	if o.routing {
		file := filepath.Join(t.TempDir(), "alertmanager.yml")
		must(t, os.WriteFile(file, fmt.Appendf(nil, routingFile, s.routed.url), 0o600))
		s.environment = append(s.environment, "ALERTMANAGER_CONFIG="+file)
	}
	if o.sending {
		s.destination = writesink.Start(t)
		file := filepath.Join(t.TempDir(), "prometheus.yml")
		must(t, os.WriteFile(file, fmt.Appendf(nil, sendingFile, s.destination.URL), 0o600))
		s.environment = append(s.environment, "PROMETHEUS_CONFIG="+file, "ENABLE_FEATURE=remote-write-sender")
	}
	return s
}

// archiveDays has a node archive the samples of the 1990s and before, and waits until they have left its shards. The
// other samples stay in open days for decades.
func (s *services) archiveDays(t *testing.T, n *server) {
	t.Helper()
	c := node.NewClient(n.url, 1)
	defer c.Close()
	must(t, fleet.Await(t.Context(), evaluationMax, func(ctx context.Context) error {
		var status struct {
			DroppedBefore string `json:"dropped_before"`
		}
		if err := c.Get(ctx, "/cluster/archive", &status); err != nil || status.DroppedBefore > "1991" {
			return err
		}
		a, err := n.exec(ctx, fmt.Sprintf("PUT /cluster/archive\n"+
			`{"url":%q,"after":"11000d","keep_local":"11000d","start":true}`, s.bucket.URL("archive")))
		return errors.Join(fmt.Errorf("no day was dropped: %+v", a), err)
	}))
}

// saveArchive writes storedArchive.
func (s *services) saveArchive(t *testing.T, folder string) {
	t.Helper()
	objects := map[string][]byte{}
	for _, key := range s.bucket.Keys("") {
		objects[key] = s.bucket.Object(key)
	}
	must(t, compress(filepath.Join(folder, storedArchive), func(w io.Writer) error {
		return json.NewEncoder(w).Encode(objects)
	}))
}

// loadArchive fills the bucket from storedArchive, if the release has one.
func (s *services) loadArchive(t *testing.T, folder string) {
	t.Helper()
	var objects map[string][]byte
	err := decompress(filepath.Join(folder, storedArchive), func(r io.Reader) error {
		return json.NewDecoder(r).Decode(&objects)
	})
	if !errors.Is(err, os.ErrNotExist) {
		must(t, err)
	}
	for key, content := range objects {
		s.bucket.SetObject(key, content)
	}
}
