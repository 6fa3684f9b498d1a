package scrape

import (
	"testing"
)

func TestListensAt(t *testing.T) {
	f := func(listener, host, port string, want bool) {
		t.Helper()
		if got := listensAt(t.Context(), listener, host, port); got != want {
			t.Errorf("listensAt(%s, %s, %s)=%v, want %v", listener, host, port, got, want)
		}
	}
	f("127.0.0.1:9090", "127.0.0.1", "9090", true)
	f("127.0.0.1:9090", "0.0.0.0", "9090", true)
	f("[::]:9090", "127.0.0.2", "9090", true)
	f("node-1:9090", "node-1", "9090", true)
	f("127.0.0.1:9090", "127.0.0.1", "9091", false)
	f("127.0.0.1:9090", "127.0.0.2", "9090", false)
	f("0.0.0.0:9090", "203.0.113.1", "9090", false)
}
