package config

import "testing"

func TestPostgresPort(t *testing.T) {
	f := func(value string, wantHTTP, wantSessions int) {
		t.Helper()
		c, err := load(map[string]string{"POSTGRES_PORT": value}, nil)
		if http, sessions := c.SplitConnections(1000); err != nil || http != wantHTTP || sessions != wantSessions {
			t.Errorf(
				"%q: %d and %d connections, %v; want %d and %d",
				value,
				http,
				sessions,
				err,
				wantHTTP,
				wantSessions,
			)
		}
	}
	f("", 1000, 0)
	f("off", 1000, 0)
	f("tcp://192.0.2.1:5432", 1000, 0)
	f("5432", 600, 200)
	if _, err := load(map[string]string{"POSTGRES_PORT": "65536"}, nil); err == nil {
		t.Error("the port 65536 is accepted")
	}
}
