package commands

import (
	"context"
	"encoding/json"
	"errors"
	"net/url"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/format/bounds"
	"github.com/raftmetrics/raftmetrics/domain/alerting/silence"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// exportedSilence is a silence as amtool imports it.
type exportedSilence struct {
	Matchers []struct {
		Name    string `json:"name"`
		Value   string `json:"value"`
		IsRegex bool   `json:"isRegex"`
		IsEqual bool   `json:"isEqual"`
	} `json:"matchers"`
	StartsAt    string            `json:"startsAt"`
	EndsAt      string            `json:"endsAt"`
	CreatedBy   string            `json:"createdBy"`
	Comment     string            `json:"comment"`
	Annotations map[string]string `json:"annotations,omitempty"`
}

// exportSilences prints the silences that have not expired. Alertmanager compares bounds as strings, so their matchers
// name each spelling.
func (s *session) exportSilences(ctx context.Context) error {
	forSamples := []string{"all", "output", "spreadsheet", "bounds-from", "since", "from", "to", "timezone", "tag"}
	if len(s.args) > 0 || slices.ContainsFunc(forSamples, s.isSet) {
		return fault.Field("--silences", "is given with a metric or with flags for samples", "it alone")
	}
	list, err := fetchJSON[[]exportedSilence](ctx, s,
		client.Request{Path: "/api/v2/silences", Query: url.Values{"expired": {"false"}}})
	if err != nil {
		return err
	}
	for _, one := range list {
		for i, m := range one.Matchers {
			portable := bounds.Portable(silence.Matcher{Name: m.Name, Value: m.Value, IsRegex: m.IsRegex})
			one.Matchers[i].Value = portable.Value
			one.Matchers[i].IsRegex = portable.IsRegex
		}
	}
	out := s.rawOutput()
	return errors.Join(json.NewEncoder(out).Encode(list), out.Close())
}
