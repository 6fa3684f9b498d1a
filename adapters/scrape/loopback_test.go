package scrape

import "testing"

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
	f("proxy_url: 'http://proxy'", "localhost:9100", "")
	f("relabel_configs: [{source_labels: [__address__], target_label: __param_host}, "+toLocal, "db:1", "")
	f("relabel_configs: ["+toLocal, "db:1", "localhost:1")
}
