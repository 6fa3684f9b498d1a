package config

import (
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/cli"
)

// TestLocalTokensAreNotSentElsewhere checks which token a command sends to a server.
func TestLocalTokensAreNotSentElsewhere(t *testing.T) {
	tokens := write(t, "me admin token-of-admin\ngrafana read token-of-reader\nagent write token-of-writer\n")
	one := write(t, "token-in-a-file\n")
	f := func(server, given string, environment map[string]string, want string) {
		t.Helper()
		getenv := func(name string) string { return environment[name] }
		got, err := ServerOf(cli.ConnectionFlags{Server: server, Token: given}, getenv)
		if err != nil || got.Token != want {
			t.Errorf("--server %q --token %q with %v: token %q, %v, want %q",
				server, given, environment, got.Token, err, want)
			return
		}
		if local := strings.Contains(server, "localhost") ||
			server == ""; given == "" && (got.TokenFor != nil) != local {
			t.Errorf("--server %q with %v: other tokens are offered: %v", server, environment, got.TokenFor != nil)
		}
		if got.TokenFor != nil && environment["TOKENS_FILE"] != "" &&
			(got.TokenFor("write") != "token-of-writer" || got.TokenFor("admin") != "token-of-admin") {
			t.Errorf("--server %q: %q writes and %q administers", server, got.TokenFor("write"), got.TokenFor("admin"))
		}
	}
	file, single := map[string]string{"TOKENS_FILE": tokens}, map[string]string{"AUTH_TOKEN_FILE": one}
	f("", "", file, "token-of-reader")
	f("http://localhost:8081", "", file, "token-of-reader")
	f("http://db-1:8080", "", file, "")
	f("http://127.0.0.1.example:8080", "", file, "")
	f("http://db-1:8080", "given-token", file, "given-token")
	f("", "", single, "token-in-a-file")
	f("db-1:8080", "", single, "")
	f("db-1:8080", "", map[string]string{"AUTH_TOKEN": "given-token"}, "given-token") // docs/commands.md
	f("db-1:8080", "", nil, access.DevelopmentToken)
	// docs/operations/deploy.md
	f("", "", map[string]string{
		"AUTH_TOKEN": "given-token", "CLUSTER_SECRET": "a-secret-of-nodes", "NODE_ROLE": "control",
		"CONTROL_HOSTS": "localhost:8081",
	}, "given-token")
}
