package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/http"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/weight"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// retentionBodyBytesMax bounds the body of a new retention policy. The largest valid policy fits.
const retentionBodyBytesMax = 128 << 10

// The JSON form of the retention policy.
type (
	retentionJSON struct {
		Default string              `json:"default"`
		Rules   []retentionRuleJSON `json:"rules"`
		Size    string              `json:"size,omitempty"`
		// SizeCutoff is ignored in requests, so that a response can be sent back.
		SizeCutoff string `json:"size_cutoff,omitempty"`
	}
	retentionRuleJSON struct {
		Metric string `json:"metric"`
		Keep   string `json:"keep"`
	}
)

func retentionJSONOf(p metric.RetentionPolicy) retentionJSON {
	response := retentionJSON{Default: metric.FormatRetention(p.Default), Rules: []retentionRuleJSON{}}
	if p.Size != 0 {
		response.Size = p.Size.String()
	}
	if before := p.Trimmed.ExpiredBefore(); before != metric.TimestampMin {
		response.SizeCutoff = before.String()
	}
	for _, r := range p.Rules {
		response.Rules = append(response.Rules,
			retentionRuleJSON{Metric: r.Pattern, Keep: metric.FormatRetention(r.Keep)})
	}
	return response
}

func (j retentionJSON) policy() (p metric.RetentionPolicy, err error) {
	if p.Default, err = metric.ParseRetention("default", j.Default); err != nil {
		return p, err
	}
	if err := p.Size.UnmarshalText([]byte(cmp.Or(j.Size, "0"))); err != nil {
		return p, fault.Field("size", "is not a size", "one such as 100GiB, or 0 for no limit")
	}
	for i, r := range j.Rules {
		keep, err := metric.ParseRetention(fmt.Sprintf("rules[%d].keep", i), r.Keep)
		if err != nil {
			return p, err
		}
		p.Rules = append(p.Rules, metric.RetentionRule{Pattern: r.Metric, Keep: keep})
	}
	return p, p.Check("rules")
}

// getRetention serves the retention policy.
func (a *API) getRetention(x *response.Exchange, r *http.Request, _ map[string]string) error {
	return serveAdmin(x, r, a.ports.Cluster.Retention, retentionJSONOf)
}

// putRetention replaces the retention policy and responds with the new one.
func (a *API) putRetention(x *response.Exchange, r *http.Request, _ map[string]string) error {
	policy, err := a.readRetention(x, r)
	if err != nil {
		return err
	}
	change := policy.String()
	if policy.Size != 0 {
		change += " size=" + policy.Size.String()
	}
	x.Changes("retention", change)
	set := func(ctx context.Context) (metric.RetentionPolicy, error) {
		return policy, a.ports.Cluster.SetRetention(ctx, policy)
	}
	return serveAdmin(x, r, set, retentionJSONOf)
}

// The JSON form of the retention backlog: the samples that are retained only because nobody has confirmed the clocks.
type (
	backlogJSON struct {
		ClusterTime   string            `json:"cluster_time"`
		RetentionTime string            `json:"retention_time"`
		Samples       int64             `json:"samples"`
		Exact         bool              `json:"exact"`
		Estimated     bool              `json:"estimated,omitempty"`
		OverSize      *expiringDaysJSON `json:"over_size,omitempty"`
		Spans         []backlogSpanJSON `json:"spans"`
		Unmatched     []string          `json:"unmatched_rules,omitempty"`
		Hidden        []hiddenRuleJSON  `json:"hidden_rules,omitempty"`
	}
	hiddenRuleJSON struct {
		Rule    string   `json:"rule"`
		By      string   `json:"by"`
		Metrics []string `json:"metrics"`
	}
	expiringDaysJSON struct {
		First string `json:"first"`
		Last  string `json:"last"`
	}
	backlogSpanJSON struct {
		Metric  string               `json:"metric"` // a pattern
		Keep    string               `json:"keep"`
		From    string               `json:"from"`
		To      string               `json:"to"`
		Samples int64                `json:"samples"`
		Metrics []expiringMetricJSON `json:"metrics,omitempty"`
	}
	expiringMetricJSON struct {
		Name    string `json:"name"`
		Samples int64  `json:"samples"`
	}
)

func backlogJSONOf(b inbound.RetentionBacklog) backlogJSON {
	response := backlogJSON{
		ClusterTime: b.ClusterTime.String(), RetentionTime: b.RetentionTime.String(), Exact: !b.Partial,
		Spans: []backlogSpanJSON{}, Estimated: b.Estimated,
	}
	response.Unmatched = b.Unmatched
	for _, h := range b.Hidden {
		response.Hidden = append(response.Hidden, hiddenRuleJSON(h))
	}
	if days := b.OverSize; days != nil {
		response.OverSize = &expiringDaysJSON{First: days.First.String(), Last: days.Last.String()}
	}
	for _, s := range b.Spans {
		var metrics []expiringMetricJSON
		for _, m := range s.Metrics {
			metrics = append(metrics, expiringMetricJSON(m))
		}
		response.Samples += s.Samples
		response.Spans = append(response.Spans, backlogSpanJSON{
			Metric: cmp.Or(s.Pattern, "*"), Keep: metric.FormatRetention(s.Keep), From: s.From.String(),
			To: s.To.String(), Samples: s.Samples,
			Metrics: metrics,
		})
	}
	return response
}

// getBacklog reports what postConfirm would delete, now or after the removal of a node.
func (a *API) getBacklog(x *response.Exchange, r *http.Request, _ map[string]string) error {
	p, err := params.Parse(r, "timeout", "without")
	if err != nil {
		return err
	}
	var without cluster.NodeID
	if text, given := p.Get("without"); given {
		if without, err = cluster.NewNodeID(text); err != nil {
			return err
		}
	}
	ctx, cancel, err := adminContextFromParams(x, p, r, TimeoutDefault)
	if err != nil {
		return err
	}
	defer cancel()
	backlog, err := a.ports.Cluster.Backlog(ctx, without)
	if err != nil {
		return err
	}
	return x.SendValue(r, http.StatusOK, backlogJSONOf(backlog))
}

// postPreview reports what a new policy would delete immediately.
func (a *API) postPreview(x *response.Exchange, r *http.Request, _ map[string]string) error {
	policy, err := a.readRetention(x, r)
	if err != nil {
		return err
	}
	return serveAdmin(x, r, func(ctx context.Context) (inbound.RetentionBacklog, error) {
		return a.ports.Cluster.Expiring(ctx, policy)
	}, backlogJSONOf)
}

// postConfirm confirms the clocks if they match the given time, which lets retention delete samples by them.
func (a *API) postConfirm(x *response.Exchange, r *http.Request, _ map[string]string) error {
	var j struct {
		ClusterTime string `json:"cluster_time"`
	}
	if err := a.readStrictJSON(x, r, &j,
		`cluster_time, as GET shows it; send {"cluster_time":"2026-01-02T03:04:05Z"}`); err != nil {
		return err
	}
	at, err := metric.ParseTimestamp("cluster_time", j.ClusterTime)
	if err != nil {
		return err
	}
	x.Changes("cluster_time", at.String())
	ctx, cancel, err := adminContext(x, r)
	if err != nil {
		return err
	}
	defer cancel()
	if err := a.ports.Cluster.Confirm(ctx, at); err != nil {
		return err
	}
	x.WriteHeader(http.StatusNoContent)
	return nil
}

// retentionExample is appended to the error messages for an invalid body.
const retentionExample = `{"default":"30d","rules":[{"metric":"debug_*","keep":"7d"}]}`

// readRetention reads a complete policy. A missing or unknown field is an error, because a wrong policy deletes
// samples.
func (a *API) readRetention(x *response.Exchange, r *http.Request) (metric.RetentionPolicy, error) {
	var j retentionJSON
	if err := a.readStrictJSON(x, r, &j,
		"default and, if wanted, rules and size, and nothing else; send "+retentionExample); err != nil {
		return metric.RetentionPolicy{}, err
	}
	policy, err := j.policy()
	if err != nil {
		return policy, err
	}
	var heaviest int64 // To find mistakes, the rules are tried in turn as selectors and as regular expressions.
	for _, rule := range policy.Rules {
		heaviest = max(heaviest, promql.WeighPatterns(rule.Pattern)+weight.OfPattern(rule.Pattern))
	}
	return policy, x.Ticket.Add(heaviest)
}
