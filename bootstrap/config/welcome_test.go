package config

import (
	"bytes"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
)

func TestWelcome(t *testing.T) {
	f := func(environment map[string]string, address string, wants ...string) {
		t.Helper()
		c, err := load(environment, nil)
		if err != nil {
			t.Fatal(err)
		}
		listens, err := net.ResolveTCPAddr("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		c.NewWelcome(&out, "v1").Print(listens)
		for _, want := range wants {
			if !strings.Contains(out.String(), want) {
				t.Errorf("%v: no %q in %s", environment, want, out.String())
			}
		}
		if strings.Contains(out.String(), "s3cret-token") {
			t.Errorf("the token shows in %s", out.String())
		}
	}
	f(nil, "127.0.0.1:8080", "a single node, its data in ./data, ready after", "  Console    http://localhost:8080\n",
		" demo\n", "local-dev-token-123, for this machine only")
	f(map[string]string{"AUTH_TOKEN": "s3cret-token", "STORAGE": "memory"}, "[::]:81", "in memory only",
		" demo --server http://localhost:81\n", "the one in AUTH_TOKEN")
	f(map[string]string{"AUTH_TOKEN": "s3cret-token", "NODE_ROLE": "worker", "NODE_ID": "w"}, "192.0.2.1:8080",
		"node w, worker of a cluster", "http://192.0.2.1:8080\n")
}

// TestReadmeShowsTheWelcome compares the first screen in README.md with the real one.
func TestReadmeShowsTheWelcome(t *testing.T) {
	readme, err := os.ReadFile(filepath.Join("..", "..", "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	c, err := load(nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	c.NewWelcome(&out, "v1").Print(&net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 8080})
	screen, _, _ := strings.Cut(strings.ReplaceAll(out.String(), cli.Name(), "./bin/raftmetrics"), "\n\nCtrl-C")
	differs := regexp.MustCompile(`RaftMetrics \S+:|after [0-9.]+ s`) // the version and the time
	screen = differs.ReplaceAllString(screen, "")
	if !strings.Contains(differs.ReplaceAllString(string(readme), ""), "$ make run"+screen+"\n```") {
		t.Errorf("README.md does not show\n%s", out.String())
	}
}

func TestWelcomeIsForTerminals(t *testing.T) {
	var log bytes.Buffer
	c := Config{LogFormat: LogAuto}
	if c.WantsWelcome(&log) {
		t.Fatal("a welcome without a terminal")
	}
	logger := zerolog.New(&log)
	logger.WithLevel(c.StartLogLevel()).Msg("starting")
	if !strings.Contains(log.String(), `"info"`) {
		t.Errorf("without a terminal the log has %q, want the line at level info", log.String())
	}
}
