package compare

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/common/model"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
)

var (
	// harmlessFlags concern Prometheus' own process, files, UI and capacity. compareRetention covers the retention.
	harmlessFlags = anyOf(`(config|log|alertmanager|storage\.(tsdb|agent|remote))\..*`, `auto-go.*`,
		`web\.(listen-address|external-url|route-prefix|config\.file|cors\.origin|read-timeout|(search\.)?max-.*)`,
		`web\.(enable-(lifecycle|admin-api|otlp-receiver|remote-write-receiver)|remote-write-receiver\..*)`,
		`web\.(console\..*|page-title|.*-assets)`, `query\.max-(concurrency|samples)`, `rules\.max-concurrent-evals`,
		`scrape\.(adjust-timestamps|timestamp-tolerance|discovery-reload-interval)`, `write-documentation`)
	// harmlessFeatures change no sample and no result.
	harmlessFeatures = anyOf("memory-snapshot-on-shutdown", "delayed-compaction", "use-uncached-io", "fast-startup",
		"xor2-encoding", "old-ui", "expand-external-labels", "new-service-discovery-manager", "no-default-scrape-port")
	// defaultFlags are harmless with Prometheus' default value.
	defaultFlags = map[string]string{
		"agent": "false", "query.timeout": "2m", "rules.alert.for-outage-tolerance": "1h",
		"rules.alert.for-grace-period": "10m", "rules.alert.resend-delay": "1m",
		"scrape.name-escaping-scheme": "values",
	}
	flagAdvice = map[string]string{"query.lookback-delta": "set QUERY_LOOKBACK", "query.timeout": "set QUERY_TIMEOUT"}
)

func anyOf(patterns ...string) *regexp.Regexp {
	return regexp.MustCompile("^(" + strings.Join(patterns, "|") + ")$")
}

// compareFlags reports each flag of Prometheus that is not known to be equal or harmless.
func (r *round) compareFlags(ctx context.Context) error {
	request := client.Request{Path: "status/flags"}
	if err := r.ours.fetch(ctx, request, &r.ours.flags); err != nil {
		return err
	}
	if err := r.theirs.fetch(ctx, request, &r.theirs.flags); err != nil {
		r.addUnchecked("flag", "all flags", err)
	}
	for _, name := range keysOf(r.theirs.flags, nil) {
		switch value := r.theirs.flags[name]; {
		case name == "enable-feature":
			r.compareFeatures(value, r.ours.flags[name])
		case !harmlessFlags.MatchString(name) && value != defaultFlags[name]:
			r.add(Difference{
				Kind: "flag", Subject: name, Prometheus: value, Cluster: cmp.Or(r.ours.flags[name], absent),
				Explanation: cmp.Or(flagAdvice[name], "RaftMetrics has no such option"),
			})
		}
	}
	r.compareRetention()
	return nil
}

func (r *round) compareFeatures(theirs, ours string) {
	enabled := strings.Fields(strings.ReplaceAll(ours, ",", " "))
	for name := range strings.SplitSeq(theirs, ",") {
		d := Difference{Kind: "flag", Subject: "enable-feature=" + name, Prometheus: "on", Cluster: "off"}
		switch needed, err := promconfig.ParseFeatures([]string{name}); {
		case err != nil && !harmlessFeatures.MatchString(name):
			d.Explanation = "RaftMetrics has no such feature flag"
			r.add(d)
		case needed != promconfig.Features{} && !slices.Contains(enabled, name):
			d.Explanation = "add it to ENABLE_FEATURE"
			r.add(d)
		}
	}
}

// compareRetention reports limits by which the cluster may delete samples that Prometheus keeps. Prometheus shows the
// effective ones, from flags or file, as in "15d or 1GiB".
func (r *round) compareRetention() {
	theirs, ours := r.theirs.runtime.StorageRetention, r.ours.runtime.StorageRetention
	limits := strings.Split(theirs, " or ")
	needed, err := model.ParseDuration(limits[0])
	kept, _ := model.ParseDuration(ours)
	isEnough := ours == "100y" || (err == nil && kept >= needed)
	if size := r.ours.flags["storage.tsdb.retention.size"]; size != "0B" {
		ours += " or " + size
		isEnough = isEnough && size == limits[len(limits)-1]
	}
	if !isEnough {
		r.add(Difference{
			Kind: "flag", Subject: "storage.tsdb.retention", Prometheus: theirs, Cluster: ours,
			Explanation: "samples may expire earlier; see raftmetrics retention",
		})
	}
}
