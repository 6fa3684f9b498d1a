package config

import (
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/tests/support/docpage"
)

var rewriteDocument = flag.Bool("rewrite", false, "write the generated part of docs/configuration.md")

// topics are the sections of the page. An option belongs to the first one whose pattern matches its name.
var topics = []struct{ title, pattern string }{
	{"Node", `^(CONFIG_FILE|NODE_ID|PORT|BIND_ADDR)$`},
	{"Tokens and TLS", `^(AUTH|TOKENS|TLS)_`},
	{
		"Cluster",
		`^(NODE_ROLE|ADVERTISE_ADDR|CLUSTER_|SHARDS|METRIC_SPREAD|REPLICATION_|REPAIR_|RAFT_|SNAPSHOT_)|_HOSTS$`,
	},
	{"Storage and retention", `^(DATA_DIR|STORAGE|RETENTION|FUTURE_MAX|FLUSH_|RECOVER_)`},
	{"Cardinality", `SERIES_`},
	{"Memory", `_MEMORY_LIMIT$`},
	{"Queries and SQL", `^(QUERY|PROMQL|SQL|POSTGRES|DUCKDB)_`},
	{"Scraping and alerting", `^(PROMETHEUS_|ENABLE_FEATURE|REMOTE_WRITE_|ALERT|EXTERNAL_URL)`},
	{"Archive", `^ARCHIVE_`},
	{"Backups", `^BACKUP_`},
	{"Object stores", `^(AWS|S3)_`},
	{"Logging", `^(LOG_|SLOW_QUERY)`},
}

// TestConfigurationIsDocumented compares the tables in docs/configuration.md with the options and limits.
func TestConfigurationIsDocumented(t *testing.T) {
	var b strings.Builder
	options := Options()
	for _, topic := range topics {
		fmt.Fprintf(&b, "\n## %s\n\n| Option | Default | Meaning |\n|---|---|---|\n", topic.title)
		pattern := regexp.MustCompile(topic.pattern)
		for _, o := range options {
			if pattern.MatchString(o.Name) {
				b.WriteString(optionRow(o))
			}
		}
		options = slices.DeleteFunc(options, func(o cli.Option) bool { return pattern.MatchString(o.Name) })
	}
	for _, o := range options {
		t.Errorf("%s belongs to no topic", o.Name)
	}
	b.WriteString("\n## Limits\n\nThe statuses and codes are those of the native API. " +
		"Other endpoints [use their clients' error formats](api.md#errors-and-timeouts).\n")
	titles := map[int]string{0: "Writes and stored objects", len(writeLimits): "Queries and connections"}
	for i, l := range Limits() {
		if title := titles[i]; title != "" {
			fmt.Fprintf(&b, "\n### %s\n\n| Limit | Value | Response beyond it |\n|---|---|---|\n", title)
		}
		fmt.Fprintf(&b, "| %s | %s | %s |\n", l.Name, l.Max, l.Error)
	}
	page := docpage.Open(t, "../../docs/configuration.md")
	page.SetTail(b.String())
	page.Check(*rewriteDocument)
}

func optionRow(o cli.Option) string {
	names := regexp.MustCompile(`\b[A-Z]+(_[A-Z]+)+\b`)
	// Defaults that depend on the machine are at the end of the help.
	meaning, standard, _ := strings.Cut(o.Help, "; default: ")
	if o.Default != "" {
		standard = "`" + o.Default + "`"
	}
	meaning = names.ReplaceAllString(strings.ReplaceAll(meaning, "*", `\*`), "`$0`")
	return "| `" + o.Name + "` | " + names.ReplaceAllString(standard, "`$0`") + " | " + meaning + " |\n"
}
