package scrape

import (
	"bytes"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

func TestLocalAddress(t *testing.T) {
	t.Parallel()
	f := func(setting, address, want string) {
		t.Helper()
		if got := someTarget(t, setting, address).localAddress(); got != want {
			t.Errorf("%s with %s: got %q, want %q", address, setting, got, want)
		}
	}
	const direct, toLocal = "scheme: http", "{target_label: __address__, replacement: 'localhost:1'}]"
	for _, address := range []string{"localhost:9100", "LOCALHOST", "127.0.1.1:1", "[::1]:1", "0.0.0.0:1", ":9100"} {
		f(direct, address, address)
	}
	f(direct, "localhost-2:1", "")
	f(direct, "192.0.2.1:1", "")
	f("params: {target: [db]}", "localhost:9115", "")
	f("relabel_configs: [{target_label: __same_on_all_hosts__, replacement: 'true'}]", "localhost:9187", "")
	f("proxy_url: 'http://proxy'", "localhost:9100", "")
	f("relabel_configs: [{source_labels: [__address__], target_label: __param_host}, "+toLocal, "db:1", "")
	f("relabel_configs: ["+toLocal, "db:1", "localhost:1")
}

// offered is a cluster in which nodes on several hosts have every target, or none.
type offered struct {
	states.NoNodes
	onSeveralHosts bool
}

func (o offered) IsOnSeveralHosts(uint64) bool { return o.onSeveralHosts }

func TestLoopbackTargetOfSeveralHostsIsNotScraped(t *testing.T) {
	t.Parallel()
	exporter := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer exporter.Close()
	for _, onSeveralHosts := range []bool{false, true} {
		s := New(Config{
			Nodes: offered{onSeveralHosts: onSeveralHosts}, Clock: states.Clock{},
			ReserveBody: func(func()) (BodyReservation, bool) { return nil, false },
		})
		l := newLoop(s, someTarget(t, "scheme: http", exporter.Listener.Addr().String()))
		l.body = &bytes.Buffer{}
		if _, _, err := l.fetch(
			t.Context(),
			time.Now().Add(time.Minute),
		); errors.Is(
			err,
			errLoopback,
		) != onSeveralHosts {
			t.Errorf("on several hosts: %v, but the error is %v", onSeveralHosts, err)
		}
	}
}
