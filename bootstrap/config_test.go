package bootstrap

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/logging"
	"github.com/raftmetrics/raftmetrics/bootstrap/config"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

// TestQuotesOfEarlierReleases opens the data of releases that took the quotes in CONFIG_FILE as part of the value. They
// are no part of a token.
func TestQuotesOfEarlierReleases(t *testing.T) {
	folder := t.TempDir()
	t.Chdir(folder)
	file := write(t, "AUTH_TOKEN=\"s3cret-token\"\nDATA_DIR=\"data\"\nSHARDS=1\nPORT=0\nBIND_ADDR=127.0.0.1\n")
	start := func(want string) {
		t.Helper()
		c, err := load(map[string]string{"CONFIG_FILE": file}, nil)
		if err != nil || c.DataDir != want {
			t.Fatalf("DATA_DIR=%s, %v, want %s", c.DataDir, err, want)
		}
		n, err := NewNode(t.Context(), c, zerolog.Nop())
		if err != nil {
			t.Fatal(err)
		}
		for token, want := range map[string]bool{`s3cret-token`: true, `"s3cret-token"`: false} {
			if _, known := n.tokens.Find(token, time.Now); known != want {
				t.Errorf("the token %s is known: %t, want %t", token, known, want)
			}
		}
		if err := n.close.run(); err != nil {
			t.Error(err)
		}
	}
	start("data")
	if err := os.Rename("data", `"data"`); err != nil {
		t.Fatal(err)
	}
	start(`"data"`)
	start(`"data"`)
	if c, err := load(map[string]string{"CONFIG_FILE": file, "DATA_DIR": "other"}, nil); err != nil ||
		c.DataDir != "other" {
		t.Errorf("DATA_DIR=%s, %v, want the variable's", c.DataDir, err)
	}
}

// TestContainersLogJSON: programs that collect the logs of docker-compose.yml read JSON.
func TestContainersLogJSON(t *testing.T) {
	compose, err := os.ReadFile("../docker-compose.yml")
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile(`LOG_FORMAT: \$\{LOG_FORMAT:-(\w*)\}`).FindSubmatch(compose)
	if found == nil {
		t.Fatal("docker-compose.yml does not pass LOG_FORMAT on")
	}
	c, err := load(map[string]string{"LOG_FORMAT": string(found[1])}, nil)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	logger := logging.New(c.NodeID, c.LogWriter(&out))
	logger.Error().Msg("m")
	if !strings.HasPrefix(out.String(), "{") {
		t.Errorf("containers log %q, want JSON", out.String())
	}
}

func load(environment, flags map[string]string) (config.Config, error) {
	return config.Load(flags, func(name string) string { return environment[name] })
}

func write(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func rewrite(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestTokensAreReloaded changes TOKENS_FILE of a running node. An invalid file leaves the tokens as they are.
func TestTokensAreReloaded(t *testing.T) {
	t.Parallel()
	path := write(t, "grafana read first-token\n")
	c, err := load(map[string]string{
		"STORAGE": "memory", "DATA_DIR": t.TempDir(), "TOKENS_FILE": path, "BIND_ADDR": "127.0.0.1",
	}, map[string]string{"PORT": "0"})
	if err != nil {
		t.Fatal(err)
	}
	book := newTestLog()
	n, err := NewNode(t.Context(), c, zerolog.New(book))
	if err != nil {
		t.Fatal(err)
	}
	status := func(token string) int {
		t.Helper()
		status, _ := doRequestWith(t, n, token, http.MethodGet, "/metrics/none", "")
		return status
	}
	err = during(t, n, func() {
		if got := status("first-token"); got != http.StatusNotFound {
			t.Errorf("first-token: %d, want 404", got)
		}
		if got := status(access.DevelopmentToken); got != http.StatusUnauthorized {
			t.Errorf("the development token with a TOKENS_FILE: %d, want 401", got)
		}
		rewrite(t, path, "grafana reads second-token\n")
		book.await(t, "line 1 has an unknown scope", "stays in use")
		if got := status("first-token"); got != http.StatusNotFound {
			t.Errorf("first-token after a wrong change: %d, want 404", got)
		}
		rewrite(t, path, "grafana read second-token\n")
		book.await(t, `"options":"TOKENS_FILE"`, "is in use")
		if first, second := status("first-token"), status("second-token"); first != http.StatusUnauthorized ||
			second != http.StatusNotFound {
			t.Errorf("after the change: %d with the first, %d with the second token, want 401 and 404", first, second)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
}

// TestFilesWithProblems breaks files of a running node. It keeps their previous content, and /health reports the
// problem until they are fixed.
func TestFilesWithProblems(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	tokens := write(t, "grafana read grafana-token\n")
	root := writeInPublicDir(t, "first-root-token\n")
	nodes := write(t, "secret-of-the-nodes")
	n, log := logged(t, map[string]string{
		"STORAGE": "memory", "TOKENS_FILE": tokens, "AUTH_TOKEN_FILE": root, "CLUSTER_SECRET_FILE": nodes,
		"BIND_ADDR": "127.0.0.1",
	})
	status := func(token string) int {
		t.Helper()
		status, _ := doRequestWith(t, n, token, http.MethodGet, "/metrics/none", "")
		return status
	}
	if err := during(t, n, func() {
		rewrite(t, tokens, "grafana reads grafana-token\n")
		log.await(t, `"problem":"file_refused"`, "TOKENS_FILE: line 1 has an unknown scope")
		if err := os.Remove(nodes); err != nil {
			t.Fatal(err)
		}
		log.await(t, "CLUSTER_SECRET_FILE: open "+nodes)
		if got := n.find("file_refused"); !strings.Contains(got, "; CLUSTER_SECRET_FILE: open: no such file") ||
			strings.Contains(got, nodes) {
			t.Errorf("%q, want both files without their paths", got)
		}
		rewrite(t, tokens, "# nobody\n")
		rewrite(t, nodes, "another-secret-of-nodes")
		log.await(t, "the next start will use a changed file")
		log.await(t, "a problem is over", "file_refused")
		rewrite(t, root, "second-root-token\n")
		log.await(t, `"options":"AUTH_TOKEN_FILE"`, "is in use")
		if first, second := status("first-root-token"), status("second-root-token"); first != http.StatusUnauthorized ||
			second != http.StatusNotFound {
			t.Errorf("after the change: %d with the first, %d with the second token, want 401 and 404", first, second)
		}
		if got := n.find("secrets_exposed"); got != "" {
			t.Errorf("%q, want no exposed file", got)
		}
		expose(t, root)
		log.await(t, `"problem":"secrets_exposed"`, "the file of AUTH_TOKEN_FILE; take that right away")
	}); err != nil {
		t.Error(err)
	}
}

// writeInPublicDir is write in a directory that all users can enter. The file itself is private.
func writeInPublicDir(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(tool.PublicTempDir(t), "file")
	rewrite(t, path, content)
	return path
}

// expose makes a file world-readable.
func expose(t *testing.T, path string) {
	t.Helper()
	if err := os.Chmod(path, 0o644); err != nil {
		t.Fatal(err)
	}
}

// TestExposedFiles checks a world-readable file, also in a directory that other users cannot enter.
func TestExposedFiles(t *testing.T) {
	path := writeInPublicDir(t, "AUTH_TOKEN=a-secret-token\n")
	expose(t, path)
	c, err := load(map[string]string{"CONFIG_FILE": path, "STORAGE": "memory"}, nil)
	if got := c.ExposedFiles(); !slices.Equal(got, []string{"CONFIG_FILE"}) || err != nil {
		t.Errorf("%v, %v, want CONFIG_FILE, which has a secret", got, err)
	}
	if err := os.Chmod(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if got := c.ExposedFiles(); len(got) > 0 {
		t.Errorf("%v in a closed folder, want none", got)
	}
}

// TestReload signals a node. Each signal applies the current configuration, and an invalid one changes nothing.
func TestReload(t *testing.T) {
	file := write(t, "STORAGE=memory\nNODE_ID=a\n")
	read := func() (config.Config, error) {
		return load(map[string]string{"CONFIG_FILE": file}, map[string]string{"PORT": "0"})
	}
	c, err := read()
	if err != nil {
		t.Fatal(err)
	}
	book := newTestLog()
	n, err := NewNode(t.Context(), c, zerolog.New(book))
	if err != nil {
		t.Fatal(err)
	}
	signals, levels := make(chan os.Signal), make(chan string, 1)
	n.reloader.OnReload(func(config.Config) error { return errors.New("the certificate is missing") }, "PORT")
	n.reloader.OnReload(func(c config.Config) error { levels <- c.LogLevel; return nil }, "LOG_LEVEL")
	n.reloader.ReloadOn(signals, read)
	rewrite := func(content string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		signals <- syscall.SIGHUP
	}
	err = during(t, n, func() {
		rewrite("STORAGE=memory\nNODE_ID=b\nLOG_LEVEL=debug\n")
		if level := <-levels; level != "debug" {
			t.Errorf("LOG_LEVEL is %s after the reload, want debug", level)
		}
		book.await(t, "the certificate is missing")
		book.await(t, `"needs_restart":["NODE_ID"]`, "configuration reloaded")
		rewrite("LOG_LEVEL=loud\n")
		book.await(t, "LOG_LEVEL", "nothing was reloaded")
		rewrite("STORAGE=memory\nNODE_ID=a\n")
		if level := <-levels; level != "info" {
			t.Errorf("LOG_LEVEL is %s after the last reload, want info", level)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
}
