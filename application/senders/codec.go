package senders

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/sender"
)

// These types are the stored form of the list. Remnants and selectors are written from cluster.SendersLevel on.
type (
	listJSON struct {
		Entries   []entryJSON     `json:"entries"`
		Removals  uint64          `json:"removals,omitzero"`
		Remnants  []entryJSON     `json:"remnants,omitzero"`
		Selectors [][]matcherJSON `json:"selectors,omitzero"`
	}
	entryJSON struct {
		Job       string `json:"job,omitzero"`
		Instance  string `json:"instance,omitzero"`
		Scope     string `json:"scope,omitzero"`
		Database  string `json:"database,omitzero"`
		Metric    string `json:"metric,omitzero"`
		By        uint8  `json:"by"`
		MixedFrom int64  `json:"from"`
		MixedTo   int64  `json:"to"`
		Selector  uint   `json:"selector,omitzero"` // its position in Selectors, from 1 on
		RemovedAt int64  `json:"removed,omitzero"`
		UsedAt    int64  `json:"used,omitzero"`
	}
	matcherJSON struct {
		Key    string           `json:"key"`
		Op     metric.MatcherOp `json:"op"`
		Values []string         `json:"values"`
	}
)

func encode(l sender.List) ([]byte, error) {
	stored := listJSON{Removals: l.Removals()}
	positions := map[string]uint{"": 0}
	for _, e := range slices.Concat(l.Entries(), l.Remnants()) {
		if _, isStored := positions[e.Within.String()]; !isStored {
			stored.Selectors = append(stored.Selectors, encodeSelector(e.Within))
			positions[e.Within.String()] = uint(len(stored.Selectors))
		}
		entry := entryJSON{
			Job: e.Job, Instance: e.Instance, Scope: e.Scope, Database: e.Database, Metric: e.Metric,
			By: uint8(e.By), MixedFrom: int64(e.MixedFrom), MixedTo: int64(e.MixedTo),
			Selector: positions[e.Within.String()], RemovedAt: int64(e.RemovedAt), UsedAt: int64(e.UsedAt),
		}
		if e.IsRemnant() {
			stored.Remnants = append(stored.Remnants, entry)
		} else {
			stored.Entries = append(stored.Entries, entry)
		}
	}
	content, err := json.Marshal(stored)
	if err != nil {
		return nil, fmt.Errorf("encode the separated senders: %w", err)
	}
	return content, nil
}

func encodeSelector(within metric.Part) (stored []matcherJSON) {
	for _, m := range within.Matchers() {
		stored = append(stored, matcherJSON{Key: m.Key, Op: m.Op, Values: m.Values})
	}
	return stored
}

func decode(content []byte) (sender.List, error) {
	var stored listJSON
	if err := json.Unmarshal(content, &stored); err != nil {
		return sender.List{}, fmt.Errorf("decode the separated senders: %w", err)
	}
	parts := []metric.Part{{}}
	for _, selector := range stored.Selectors {
		part, err := decodeSelector(selector)
		if err != nil {
			return sender.List{}, fmt.Errorf("decode a selector of the separated senders: %w", err)
		}
		parts = append(parts, part)
	}
	var entries []sender.Entry
	for _, e := range slices.Concat(stored.Entries, stored.Remnants) {
		if e.Selector >= uint(len(parts)) {
			return sender.List{}, fmt.Errorf("decode the separated senders: selector %d is missing", e.Selector)
		}
		key := sender.Key{Job: e.Job, Instance: e.Instance, Scope: e.Scope, Database: e.Database, Metric: e.Metric}
		entries = append(entries, sender.Entry{
			Key: key, Within: parts[e.Selector], By: sender.Separation(e.By),
			MixedFrom: metric.Timestamp(e.MixedFrom), MixedTo: metric.Timestamp(e.MixedTo),
			RemovedAt: metric.Timestamp(e.RemovedAt), UsedAt: metric.Timestamp(e.UsedAt),
		})
	}
	return sender.NewList(entries, stored.Removals), nil
}

func decodeSelector(stored []matcherJSON) (metric.Part, error) {
	matchers := make([]metric.Matcher, len(stored))
	for i, m := range stored {
		matchers[i] = metric.Matcher{Key: m.Key, Op: m.Op, Values: m.Values}
	}
	return metric.NewPart(matchers)
}
