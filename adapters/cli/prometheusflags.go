package cli

import (
	"strings"

	"github.com/spf13/cobra"
)

// prometheusFlags says what takes the place of the common flags of Prometheus and Alertmanager.
var prometheusFlags = map[string]string{
	"config.file":                      "use --prometheus-config, or --alertmanager-config for alertmanager.yml",
	"storage.tsdb.path":                "use --data-dir with a new directory, and import the old one",
	"storage.path":                     "use --data-dir with a new directory",
	"storage.tsdb.retention":           "use --retention; by default samples are kept forever",
	"storage.tsdb.retention.time":      "use --retention; by default samples are kept forever",
	"storage.tsdb.retention.size":      "use --retention-size",
	"storage.tsdb.wal-compression":     "omit it",
	"storage.tsdb.no-lockfile":         "omit it",
	"storage.tsdb.min-block-duration":  "omit it",
	"storage.tsdb.max-block-duration":  "omit it",
	"web.listen-address":               "use --bind-addr and --port",
	"web.external-url":                 "use --external-url",
	"web.config.file":                  "use --tls-cert-file, --tls-key-file and --tokens-file",
	"web.enable-lifecycle":             "omit it: a token with the scope admin may reload",
	"web.enable-admin-api":             "omit it: a token with the scope admin may delete",
	"web.enable-remote-write-receiver": "omit it: remote write is always accepted",
	"web.enable-otlp-receiver":         "omit it: OTLP is always accepted",
	"web.console.templates":            "omit it: console templates are not supported",
	"web.console.libraries":            "omit it: console templates are not supported",
	"web.route-prefix":                 "let the proxy strip the prefix, and use --external-url",
	"query.timeout":                    "use --query-timeout",
	"query.max-samples":                "use --query-memory-limit",
	"query.lookback-delta":             "use --query-lookback",
	"log.level":                        "use --log-level",
	"log.format":                       "use --log-format",
}

// flagError returns the usage error for a flag that cannot be parsed.
func flagError(cmd *cobra.Command, err error) error {
	advice, known := prometheusFlags[strings.TrimPrefix(err.Error(), "unknown flag: --")]
	if known && (!cmd.HasParent() || cmd.Name() == serveName) {
		return usagef("%w; %s", err, advice)
	}
	return usageError{err}
}
