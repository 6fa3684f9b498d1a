package promconfig

import (
	"errors"
	"fmt"
	"slices"

	"github.com/prometheus/prometheus/config"
	"go.yaml.in/yaml/v2"

	"github.com/raftmetrics/raftmetrics/adapters/secrets"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

var remoteWriteSection = subject{part: target.PartRemoteWrite}

// addRemoteWrite adds the section remote_write. If part of it is invalid, the previous section stays in use; without
// one, the valid entries are used.
func (r *reader) addRemoteWrite(section *node) {
	if section == nil || isNull(section) {
		return
	}
	entries, err := r.destinations(section)
	if err != nil {
		r.setup.Err = errors.Join(r.setup.Err, err)
		r.setup.Failures = append(r.setup.Failures, target.NewFailure(target.PartRemoteWrite, "", "%v", err))
		if previous := r.previous.Config.RemoteWriteConfigs; len(previous) > 0 {
			entries = previous
		}
	}
	r.setup.Config.RemoteWriteConfigs = entries
}

// destinations returns the valid entries of the section, and the errors of the rest.
func (r *reader) destinations(section *node) (entries []*config.RemoteWriteConfig, invalid error) {
	if !isList(section) {
		return nil, fmt.Errorf("line %d: remote_write is not a list", section.Line)
	}
	for _, n := range section.Content {
		entry, err := r.destination(n)
		hasName := func(other *config.RemoteWriteConfig) bool { return other.Name == entry.Name }
		if err == nil && entry.Name != "" && slices.ContainsFunc(entries, hasName) {
			err = fmt.Errorf("another entry has the name %q", entry.Name)
		}
		if err != nil {
			reason := secrets.HideURLs(target.ErrorText(err.Error()))
			invalid = errors.Join(invalid, fmt.Errorf("remote_write, line %d: %s", n.Line, reason))
			continue
		}
		entries = append(entries, entry)
	}
	return entries, invalid
}

func (r *reader) destination(n *node) (*config.RemoteWriteConfig, error) {
	if isNull(n) {
		return nil, errors.New("the entry is empty")
	}
	entry := &config.RemoteWriteConfig{}
	slips := len(r.setup.Failures)
	err := r.decode(remoteWriteSection, n, func(text []byte) error { return yaml.UnmarshalStrict(text, entry) })
	switch {
	case err != nil:
		return nil, err
	case len(r.setup.Failures) > slips: // Without its relabeling, for example, it would send what it should not.
		return nil, errors.New("the entry has a misspelled or misplaced key")
	case entry.URL.URL == nil || entry.URL.Host == "" || (entry.URL.Scheme != "http" && entry.URL.Scheme != "https"):
		return nil, errors.New("url must begin with http:// or https:// and a host")
	}
	entry.SetDirectory(r.dir)
	if !setsRetryOn429(n) {
		entry.QueueConfig.RetryOnRateLimit = true // With Prometheus' default, a rate limit would discard a backlog.
	}
	r.skipQueueSettings(n, entry)
	return entry, entry.Validate(r.setup.Config.GlobalConfig.MetricNameValidationScheme)
}

// setsRetryOn429 reports whether an entry has that setting, which may come from a merge key.
func setsRetryOn429(n *node) bool {
	var entry struct {
		Queue map[string]any `yaml:"queue_config"`
	}
	return n.Decode(&entry) == nil && entry.Queue["retry_on_http_429"] != nil
}

// skipQueueSettings reports the settings of Prometheus' queue that have no effect here.
func (r *reader) skipQueueSettings(n *node, entry *config.RemoteWriteConfig) {
	const concurrency = "each shard of the cluster sends one request at a time"
	queue := child(n, "queue_config")
	for _, field := range []struct {
		parent        *node
		name, instead string
		isHonoured    bool
	}{
		{queue, "capacity", "the backlog is on disk, up to REMOTE_WRITE_BACKLOG_LIMIT", false},
		{queue, "min_shards", concurrency, false},
		{queue, "max_shards", concurrency, false},
		{queue, "shard_by_labels", concurrency, len(entry.QueueConfig.ShardByLabels) == 0},
		{n, "mode", "requests name no mode, and no series is dropped for one", entry.Mode == ""},
		{n, "failed_request_logging", "the log has the responses to rejected requests", !entry.FailedRequestLogging},
		{n, "convert_nhcb_to_classic", "histograms are sent as they are stored", !entry.ConvertNHCBToClassic},
	} {
		if value := child(field.parent, field.name); value != nil && !field.isHonoured {
			r.skipf("line %d: %s has no effect here: %s", value.Line, field.name, field.instead)
		}
	}
}
