package config

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/system"
	"github.com/raftmetrics/raftmetrics/application/compaction"
	"github.com/raftmetrics/raftmetrics/application/ingest/intake"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

func TestDefaults(t *testing.T) {
	c, err := load(nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(c.NodeID, " ", c.Port, c.DataDir, c.Shards, c.MetricSpread, c.Storage, c.LogLevel, c.LogFormat)
	if want := fmt.Sprint("node-1", " ", 8080, "./data", 8, 8, StorageDuckDB, "info", LogAuto); got != want {
		t.Errorf("the defaults are %s, want %s", got, want)
	}
	if c.MemtableMemory < 16<<20 || c.MemtableTarget() > 256<<20 {
		t.Errorf("MEMTABLE_MEMORY_LIMIT is %v with a target of %d, want at least 16MiB with one of at most 256MiB",
			c.MemtableMemory, c.MemtableTarget())
	}
	if c.FlushEvery != compaction.AgeMaxDefault {
		t.Errorf("FLUSH_EVERY=%v, want %v", c.FlushEvery, compaction.AgeMaxDefault)
	}
	if c.FutureMax != intake.AheadDefault || c.SeriesPerMetric != c.SeriesPerShard {
		t.Errorf("FUTURE_MAX=%v, SERIES_PER_METRIC_MAX=%d, want five years and the limit of a shard",
			c.FutureMax, c.SeriesPerMetric)
	}
	if !c.Development || c.AuthToken != access.DevelopmentToken || c.BindAddr != "127.0.0.1" {
		t.Errorf("without a token: development=%v bind=%q", c.Development, c.BindAddr)
	}
	if c.DuckDBMemory < 64<<20 || c.DuckDBMemory > 4<<30 {
		t.Errorf("DuckDBMemory=%v, want 64MiB to 4GiB", c.DuckDBMemory)
	}
}

func TestPrecedence(t *testing.T) {
	file := write(t, "# numbers\nSHARDS = 2\n\nMETRIC_SPREAD=2\nNODE_ID=file\nPORT=\n")
	environment := map[string]string{"CONFIG_FILE": file, "METRIC_SPREAD": "3", "NODE_ID": "env", "LOG_LEVEL": ""}
	c, err := load(environment, map[string]string{"NODE_ID": "flag"})
	if err != nil {
		t.Fatal(err)
	}
	if c.Shards != 2 || c.MetricSpread != 3 || c.NodeID != "flag" || c.Port != 8080 || c.LogLevel != "info" {
		t.Errorf("Shards=%d MetricSpread=%d NodeID=%s Port=%d LogLevel=%s, want 2 3 flag 8080 info",
			c.Shards, c.MetricSpread, c.NodeID, c.Port, c.LogLevel)
	}
}

func TestTokenOpensAllAddresses(t *testing.T) {
	for _, environment := range []map[string]string{
		{"AUTH_TOKEN": "s3cret-token"},
		{"AUTH_TOKEN_FILE": write(t, "s3cret-token\n")},
	} {
		c, err := load(environment, nil)
		if err != nil {
			t.Fatal(err)
		}
		if c.AuthToken != "s3cret-token" || c.Development || c.ListenAddr() != ":8080" ||
			c.LocalURL() != "http://127.0.0.1:8080" {
			t.Errorf("%v: development=%v listen=%s local=%s", environment, c.Development, c.ListenAddr(), c.LocalURL())
		}
		if text := fmt.Sprintf("%v %+v %#v %s", c, c, c, c.AuthToken); strings.Contains(text, "s3cret") {
			t.Errorf("the token shows in %s", text)
		}
	}
}

func TestRejections(t *testing.T) {
	for _, c := range []struct{ name, value, expected string }{
		{"NODE_ROLE", "king", "control or worker"},
		{"NODE_ROLE", "embedded", "control or worker"},
		{"ADVERTISE_ADDR", "here", "host:port"},
		{"ADVERTISE_ADDR", "here:0", "host:port"},
		{"WORKER_HOSTS", "a:1,b:", "host:port"},
		{"WORKER_HOSTS", "http://a", "host:port"},
		{"CONTROL_HOSTS", ":80", "host:port"},
		{"CLUSTER_SECRET", "seven-l", "8 to 4096"},
		{"CLUSTER_SECRET_FILE", "no such file", "readable"},
		{"REPLICATION_FACTOR", "8", "1 to 7"},
		{"REPAIR_AFTER", "1s", "10s"},
		{"REPAIR_AFTER", "soon", "10s"},
		{"SNAPSHOT_RATE_LIMIT", "0", "1MiB"},
		{"NODE_ID", "a b", "letters"},
		{"PORT", "http", "0 to 65535"},
		{"PORT", "65536", "0 to 65535"},
		{"PORT", "-1", "0 to 65535"},
		{"BIND_ADDR", "127.0.0.1:80", "loopback"},
		{"AUTH_TOKEN", "short", "8 to 4096"},
		{"AUTH_TOKEN", "with a space", "8 to 4096"},
		{"AUTH_TOKEN_FILE", "no such file", "readable"},
		{"TOKENS_FILE", "no such file", "name scope[,scope] token"},
		{"TOKENS_FILE", write(t, "a all secret-token"), "line 1 has an unknown scope"},
		{"RETENTION_SIZE", "100", "at least 1MiB"},
		{"QUERY_LOOKBACK", "0", "at least 1s"},
		{"SHARDS", "0", "1 to 4096"},
		{"SHARDS", "4097", "1 to 4096"},
		{"SHARDS", "eight", "1 to 4096"},
		{"METRIC_SPREAD", "0", "1 to 4096"},
		{"RETENTION", "forever", "such as 30d"},
		{"RETENTION", "30m", "such as 30d"},
		{"RETENTION", "debug_*=7d", "30d,debug_*=7d"},
		{"STORAGE", "floppy", "duckdb or memory"},
		{"DUCKDB_MEMORY_LIMIT", "1KiB", "64MiB"},
		{"DUCKDB_MEMORY_LIMIT", "80%", "64MiB"},
		{"MEMTABLE_MEMORY_LIMIT", "0", "1MiB"},
		{"QUERY_CACHE_MEMORY_LIMIT", "much", "256MiB"},
		{"RAFT_LOG_RETENTION_LIMIT", "long", "4GiB"},
		{"DUCKDB_THREADS", "-1", "at least 0"},
		{"LOG_LEVEL", "loud", "debug"},
		{"LOG_FORMAT", "xml", "json or text"},
		{"SLOW_QUERY", "-1s", "such as 1s"},
		{"FLUSH_EVERY", "10ms", "at least 1s"},
		{"FUTURE_MAX", "-1h", "such as 24h"},
		{"CONFIG_FILE", "no such file", "readable"},
	} {
		_, err := load(map[string]string{c.name: c.value}, nil)
		if fault.KindOf(err) != fault.Invalid || !strings.Contains(err.Error(), c.name) ||
			!strings.Contains(err.Error(), c.expected) {
			t.Errorf("%s=%q: %v, want an Invalid error that names it and expects %q", c.name, c.value, err, c.expected)
		}
	}
}

func TestClusterSecretIsNoToken(t *testing.T) {
	const shared = "sixteen-letters!"
	c, err := load(map[string]string{"CLUSTER_SECRET_FILE": write(t, shared+"\n")}, nil)
	if err != nil || c.ClusterSecret != shared {
		t.Errorf("ClusterSecret=%q, %v", string(c.ClusterSecret), err)
	}
	if !c.HasStrongSecret() {
		t.Error("a secret of 16 characters does not allow POST /cluster/nodes")
	}
	for secret, token := range map[string]string{
		shared: shared, "fifteen-letters": "another-token", "local-dev-secret-of-the-nodes": "another-token",
	} {
		c, err := load(map[string]string{"CLUSTER_SECRET": secret, "AUTH_TOKEN": token}, nil)
		if err != nil || c.HasStrongSecret() {
			t.Errorf("CLUSTER_SECRET=%s AUTH_TOKEN=%s: %v, want it accepted and POST /cluster/nodes rejected",
				secret, token, err)
		}
	}
}

func TestRejectsAnOpenNodeWithoutToken(t *testing.T) {
	_, err := load(map[string]string{"BIND_ADDR": "0.0.0.0"}, nil)
	if fault.KindOf(err) != fault.Invalid || !strings.HasPrefix(err.Error(), "AUTH_TOKEN:") {
		t.Errorf("BIND_ADDR=0.0.0.0 without a token: %v", err)
	}
	for _, host := range []string{"127.0.0.2", "::1", "localhost"} {
		if _, err := load(map[string]string{"BIND_ADDR": host}, nil); err != nil {
			t.Errorf("BIND_ADDR=%s: %v", host, err)
		}
	}
}

// TestTokensFileNeedsNoAuthToken also checks which token the health command sends.
func TestTokensFileNeedsNoAuthToken(t *testing.T) {
	inClear := write(t, "agent write writer-token\ngrafana read reader-token\n")
	hashed := write(t, "grafana read sha256:"+strings.Repeat("0", 64)+"\n")
	f := func(probe, rejection string, environment map[string]string) {
		t.Helper()
		c, err := load(environment, nil)
		if rejection != "" {
			if err == nil || !strings.HasPrefix(err.Error(), rejection) {
				t.Errorf("%v: %v, want a rejection that names %s", environment, err, rejection)
			}
			return
		}
		if err != nil || c.Development || c.localToken("read") != probe || c.ListenAddr() != ":8080" {
			t.Errorf("%v: development=%v listen=%s, %v", environment, c.Development, c.ListenAddr(), err)
		}
	}
	f("reader-token", "", map[string]string{"TOKENS_FILE": inClear})
	f("", "", map[string]string{"TOKENS_FILE": hashed})
	f("root-token", "", map[string]string{"TOKENS_FILE": inClear, "AUTH_TOKEN": "root-token"})
	f("", "AUTH_TOKEN", map[string]string{"NODE_ROLE": "worker", "NODE_ID": "w", "CLUSTER_SECRET": "a-secret-of-nodes"})
	f("", "CLUSTER_SECRET", map[string]string{"NODE_ROLE": "worker", "NODE_ID": "w", "TOKENS_FILE": inClear})
	f("reader-token", "", map[string]string{
		"NODE_ROLE": "worker", "NODE_ID": "w", "TOKENS_FILE": inClear, "CLUSTER_SECRET": "a-secret-of-nodes",
	})
}

func TestWarnings(t *testing.T) {
	f := func(want string, environment, flags map[string]string) {
		t.Helper()
		c, err := load(environment, flags)
		if err != nil {
			t.Fatal(err)
		}
		var log strings.Builder
		c.WarnOfSizes(zerolog.New(&log))
		c.WarnOfTokens(zerolog.New(&log))
		if !strings.Contains(log.String(), want) || (want == "") != (log.Len() == 0) ||
			strings.Contains(log.String(), "s3cret") {
			t.Errorf("%v %v: logged %q, want %q", environment, flags, log.String(), want)
		}
	}
	f("AUTH_TOKEN is not set", nil, nil)
	f("everybody who reaches this node", map[string]string{"AUTH_TOKEN": access.DevelopmentToken}, nil)
	f("", map[string]string{"AUTH_TOKEN": access.DevelopmentToken, "BIND_ADDR": "127.0.0.1"}, nil)
	f("", map[string]string{"AUTH_TOKEN": "s3cret-token"}, nil)
	f("everybody who reaches this node", map[string]string{"AUTH_TOKEN": "raftmetrics-dev-token"}, nil)
	f("SHARDS is 4096", map[string]string{"AUTH_TOKEN": "s3cret-token", "SHARDS": "4096"}, nil)
	f("128 are used", map[string]string{"AUTH_TOKEN": "s3cret-token", "DUCKDB_THREADS": "1024"}, nil)
	f("use AUTH_TOKEN_FILE", nil, map[string]string{"AUTH_TOKEN": "s3cret-token"})
}

func TestConfigFileQuotes(t *testing.T) {
	for written, want := range map[string]string{
		`s3cret-token`:          `s3cret-token`,
		`"s3cret-token"`:        `s3cret-token`,
		`'s3cret-token'`:        `s3cret-token`,
		`"s3cret\"\\\$-\token"`: `s3cret"\$-\token`,
		`'s3cret\\token'`:       `s3cret\\token`,
		`s3cret"token"`:         `s3cret"token"`,
		`"s3cret-token`:         `"s3cret-token`,
		`""`:                    access.DevelopmentToken,

		`s3cret-token # mine`:     `s3cret-token`,
		"s3cret-token\t#mine":     `s3cret-token`,
		`"s3cret-token" # "mine"`: `s3cret-token`,
		`'s3cret#token' #`:        `s3cret#token`,
		`s3cret#token`:            `s3cret#token`,
	} {
		c, err := load(nil, map[string]string{"CONFIG_FILE": write(t, "AUTH_TOKEN="+written+"\n")})
		if err != nil || string(c.AuthToken) != want {
			t.Errorf("AUTH_TOKEN=%s: %q, %v, want %q", written, string(c.AuthToken), err, want)
		}
	}
}

// TestFilesOfEditors reads files as Windows' editors save them.
func TestFilesOfEditors(t *testing.T) {
	c, err := load(nil,
		map[string]string{"CONFIG_FILE": write(t, "\ufeffAUTH_TOKEN_FILE="+write(t, "\ufeffs3cret-token\r\n")+"\r\n")})
	if err != nil || c.AuthToken != "s3cret-token" {
		t.Errorf("AUTH_TOKEN=%q, %v", string(c.AuthToken), err)
	}
	utf16 := func(text string) string { return "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00" }
	for _, content := range []string{
		utf16("AUTH_TOKEN_FILE=" + write(t, utf16("s3cret-token\r\n")) + "\r\n"),
		"# K\xf6ln\nAUTH_TOKEN=s3cret-token\n",
	} {
		c, err = load(nil, map[string]string{"CONFIG_FILE": write(t, content)})
		if err != nil || c.AuthToken != "s3cret-token" {
			t.Errorf("%q: AUTH_TOKEN=%q, %v", content, string(c.AuthToken), err)
		}
	}
}

// TestPackagedConfig checks the file that the Debian package installs, with the examples in its comments.
func TestPackagedConfig(t *testing.T) {
	packaged, err := os.ReadFile("../../deploy/raftmetrics.conf")
	if err != nil {
		t.Fatal(err)
	}
	token := write(t, "s3cret-token")
	active := strings.Replace(string(packaged), "=/etc/raftmetrics/token\n", "="+token+"\n", 1)
	c, err := load(nil, map[string]string{"CONFIG_FILE": write(t, active)})
	if err != nil {
		t.Fatal(err)
	}
	if !isLoopback(c.BindAddr) || c.DataDir != "/var/lib/raftmetrics" || c.Development {
		t.Errorf("BIND_ADDR=%s DATA_DIR=%s development=%v, want loopback, /var/lib/raftmetrics and a token",
			c.BindAddr, c.DataDir, c.Development)
	}
	examples := regexp.MustCompile(`(?m)^#([A-Z_]+)=(.+)$`).FindAllStringSubmatch(active, -1)
	if len(examples) == 0 {
		t.Error("no examples found")
	}
	for _, example := range examples {
		name, value := example[1], example[2]
		if strings.HasPrefix(value, "/etc/") { // a file that its reader has to write
			value = ""
		}
		if _, err := load(nil, map[string]string{"CONFIG_FILE": write(t, name+"="+value+"\n")}); err != nil {
			t.Errorf("the example %s: %v", example[0], err)
		}
	}
}

func TestConfigFileRejections(t *testing.T) {
	for content, want := range map[string]string{
		"COLOUR=red\n":        `"COLOUR"`,
		"CONFIG_FILE=other\n": `"CONFIG_FILE"`,
		"PORT 80\n":           "NAME=value",
		"PORT=1\nPORT=2\n":    ":2: sets PORT again",
		"#\rPORT=1\rPORT=2":   ":3: sets PORT again",
	} {
		_, err := load(nil, map[string]string{"CONFIG_FILE": write(t, content)})
		if fault.KindOf(err) != fault.Invalid || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want an Invalid error with %s", content, err, want)
		}
	}
}

func TestMemory(t *testing.T) {
	bytes, ok := system.MemoryBytes(os.DirFS("/"))
	if !ok {
		bytes = memoryBytesUnknown
	}
	for limit, want := range map[string]int64{"": min(1<<30, bytes/8), "1MiB": 1 << 20, "0": -1} {
		c, err := load(map[string]string{"QUERY_CACHE_MEMORY_LIMIT": limit}, nil)
		if got := c.CacheBytes(); err != nil || got != want {
			t.Errorf("QUERY_CACHE_MEMORY_LIMIT=%q: %d bytes, %v, want %d", limit, got, err, want)
		}
	}
}

func TestHostsWithoutPort(t *testing.T) {
	c, err := load(map[string]string{
		"NODE_ROLE": "control", "NODE_ID": "c", "AUTH_TOKEN": "s3cret-token",
		"WORKER_HOSTS": "worker-1,10.0.0.2,worker-3:81", "CONTROL_HOSTS": "d",
	}, nil)
	if want := []string{"worker-1:8080", "10.0.0.2:8080", "worker-3:81", "d:8080"}; err != nil ||
		!slices.Equal(c.Hosts(), want) {
		t.Errorf("hosts %v, %v; want %v", c.Hosts(), err, want)
	}
}
