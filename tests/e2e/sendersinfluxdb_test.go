package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

// compareSendersWithInfluxDB expects the responses and samples of TestSendersConnect from the real server.
func compareSendersWithInfluxDB(t *testing.T) {
	t.Helper()
	c := startInfluxDB(t)
	compared := 0
	for i, s := range lineSenders() {
		t.Run(s.name, func(t *testing.T) {
			measurement, hasWritten := fmt.Sprint("sender", i), false
			for _, request := range s.requests {
				hasWritten = !request.later && !request.unsupported // the last request is the write
				if hasWritten {
					request.send(t, c, measurement)
					compared++
				}
			}
			if !hasWritten {
				return
			}
			stored := do(t, c, http.StatusOK, http.MethodGet,
				"/query?db=home&q=SELECT+count(value),sum(value)+FROM+"+measurement, "", "Authorization", senderBasic)
			if !strings.Contains(stored.Body, `Z",2,3]]`) {
				t.Errorf("stored %s, want 2 samples with the sum 3", stored.Body)
			}
		})
	}
	t.Logf("%d requests were compared", compared)
}

// startInfluxDB starts a server that requires the senders' login, and has their database.
func startInfluxDB(t *testing.T) *node.Client {
	t.Helper()
	address, err := fleet.FreeAddress(t.Context(), fleet.Loopback)
	if err != nil {
		t.Fatal(err)
	}
	s := &oldStore{reader: newReader(t), address: address}
	s.write(t, "influxdb.conf", fmt.Sprintf(influxConfig, s.folder, address)+"auth-enabled = true\n")
	s.spawn(tool.Find(t, "influxd", "influxdb"), "-config", s.folder+"/influxdb.conf")
	c := node.NewClient("http://"+address, 1)
	t.Cleanup(c.Close)
	// Only an administrator may create databases there.
	do(t, c, http.StatusOK, http.MethodPost,
		"/query?q=CREATE+USER+agent+WITH+PASSWORD+'"+senderPassword+"'+WITH+ALL+PRIVILEGES", "", "Authorization", "")
	do(t, c, http.StatusOK, http.MethodPost, "/query?q=CREATE+DATABASE+home", "", "Authorization", senderBasic)
	return c
}
