package metric

import (
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/bytesize"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// RetentionRulesMax bounds the rules of a policy.
const RetentionRulesMax = 100

// RetentionPatternBytesMax bounds the pattern of a rule.
const RetentionPatternBytesMax = 255

// RetentionSizeMin is the least size limit. A smaller number probably lacks its unit.
const RetentionSizeMin bytesize.Size = 1 << 20

// RetentionRule sets the retention period of the metrics that match Pattern.
type RetentionRule struct {
	// Pattern is a metric name in which * matches any string and ? any one character.
	Pattern string
	Keep    time.Duration // whole hours; 0: forever
}

// Matches reports whether the rule's pattern matches the name of a metric.
func (r RetentionRule) Matches(name string) bool { return matchPattern(r.Pattern, name) }

// RetentionPolicy sets how long samples are kept: the first rule whose pattern matches the metric's name applies, or
// else Default. The zero policy keeps everything.
type RetentionPolicy struct {
	// Epoch is the epoch of the cluster state in which the policy was set, or 0 if unknown.
	Epoch   uint64
	Default time.Duration // whole hours; 0: forever
	Rules   []RetentionRule
	// Size limits the data in the shard files of each node; 0: no limit.
	Size bytesize.Size
	// Trimmed is how far Size has taken effect. It starts again with each epoch.
	Trimmed Trimmed
	// Confirmed is the time that an operator last confirmed, or 0. It outlasts epochs.
	Confirmed Timestamp
}

// Trimmed says which days have to leave the shards because of a size limit. The zero value has none.
type Trimmed struct {
	Before Timestamp `json:"before"` // the start of a day
	// Archived means that the days stay in the archive. Otherwise they expire.
	Archived bool `json:"archived,omitempty"`
	// SparesForever exempts the metrics that a rule keeps forever. It is set from format level 6 on.
	SparesForever bool `json:"spares_forever,omitempty"`
}

// ExpiredBefore returns the time before which samples have expired, or TimestampMin.
func (t Trimmed) ExpiredBefore() Timestamp {
	if t.Archived || t.Before == 0 {
		return TimestampMin
	}
	return t.Before
}

// DropBefore returns the time before which archived days leave the shards whatever their age, or TimestampMin.
func (t Trimmed) DropBefore() Timestamp {
	if !t.Archived {
		return TimestampMin
	}
	return t.Before
}

const retentionForm = "a whole number of hours, days, weeks or years, such as 12h or 30d, or 0 to keep everything; " +
	"optionally followed by per-metric rules, such as 30d,debug_*=7d"

// ParseRetentionPolicy parses a policy such as "30d,debug_*=7d"; the empty string keeps everything. field names it in
// errors.
func ParseRetentionPolicy(field, text string) (RetentionPolicy, error) {
	var p RetentionPolicy
	if text == "" {
		return p, nil
	}
	for i, part := range strings.Split(text, ",") {
		pattern, keepText, isRule := cutLast(strings.TrimSpace(part), '=')
		if isRule == (i == 0) {
			return RetentionPolicy{}, fault.Field(field, "is "+fault.Quote(text), retentionForm)
		}
		if !isRule {
			keepText = pattern
		}
		keep, err := parseRetention(keepText)
		if err != nil {
			return RetentionPolicy{}, fault.Field(field, "is "+fault.Quote(text), retentionForm)
		}
		if !isRule {
			p.Default = keep
			continue
		}
		p.Rules = append(p.Rules, RetentionRule{Pattern: pattern, Keep: keep})
	}
	return p, p.Check(field)
}

func cutLast(text string, sep byte) (before, after string, found bool) {
	i := strings.LastIndexByte(text, sep)
	if i < 0 {
		return text, "", false
	}
	return text[:i], text[i+1:], true
}

func parseRetention(text string) (time.Duration, error) {
	if text == "0" {
		return 0, nil
	}
	const day = 24 * time.Hour
	for suffix, unit := range map[string]time.Duration{"h": time.Hour, "d": day, "w": 7 * day, "y": 365 * day} {
		if digits, ok := strings.CutSuffix(text, suffix); ok {
			n, err := strconv.ParseUint(digits, 10, 32)
			if err != nil || n == 0 || n > uint64(retentionMax/unit) {
				break
			}
			return time.Duration(n) * unit, nil
		}
	}
	return 0, fault.Field("keep", "is "+fault.Quote(text), retentionForm)
}

// retentionMax keeps the arithmetic of cut-offs inside time.Duration: 100 years.
const retentionMax = 36525 * 24 * time.Hour

// Check rejects a policy with invalid rules, periods or size.
func (p RetentionPolicy) Check(field string) error {
	if len(p.Rules) > RetentionRulesMax {
		return fault.Field(field, "has "+strconv.Itoa(len(p.Rules))+" rules",
			"at most "+strconv.Itoa(RetentionRulesMax))
	}
	if p.Size != 0 && p.Size < RetentionSizeMin {
		return fault.Field("size", "is "+p.Size.String(), "at least "+RetentionSizeMin.String()+", or 0 for no limit")
	}
	keeps := []time.Duration{p.Default}
	for _, r := range p.Rules {
		if _, err := path.Match(escapePattern(r.Pattern), ""); err != nil || r.Pattern == "" ||
			len(r.Pattern) > RetentionPatternBytesMax {
			return fault.Field(field, "has the pattern "+fault.Quote(r.Pattern),
				"a metric's name with * and ? as wildcards")
		}
		keeps = append(keeps, r.Keep)
	}
	for _, keep := range keeps {
		if keep < 0 || keep%time.Hour != 0 || keep > retentionMax {
			return fault.Field(field, "keeps for "+keep.String(),
				"whole hours, at most 100 years, or 0 to keep everything")
		}
	}
	return nil
}

// Cutoffs returns the policy's cut-offs at now, rounded down to whole hours so that each hour expires as a unit.
func (p RetentionPolicy) Cutoffs(now Timestamp) Cutoffs {
	least := p.Trimmed.ExpiredBefore()
	c := Cutoffs{Epoch: p.Epoch, Default: max(least, cutoffOf(now, p.Default))}
	for _, r := range p.Rules {
		before := TimestampMin
		if r.Keep != 0 || !p.Trimmed.SparesForever {
			before = max(least, cutoffOf(now, r.Keep))
		}
		c.Rules = append(c.Rules, CutoffRule{Pattern: r.Pattern, Before: before})
	}
	return c
}

// HasForeverRule reports whether a rule keeps its metrics forever.
func (p RetentionPolicy) HasForeverRule() bool {
	return slices.ContainsFunc(p.Rules, func(r RetentionRule) bool { return r.Keep == 0 })
}

// KeepsForever reports whether a rule keeps a metric forever. Unlike a default of 0, that overrides the size limit.
func (p RetentionPolicy) KeepsForever(name string) bool {
	i := slices.IndexFunc(p.Rules, func(r RetentionRule) bool { return r.Matches(name) })
	return i >= 0 && p.Rules[i].Keep == 0
}

// HiddenRule is a rule that would keep some metrics longer than the earlier rule that applies to them.
type HiddenRule struct {
	Rule, By string // the patterns of the later and the earlier rule
	Metrics  []string
}

// HiddenRules returns the rules that are hidden for some of these metrics.
func (p RetentionPolicy) HiddenRules(names []string) (hidden []HiddenRule) {
	for _, name := range names {
		first := slices.IndexFunc(p.Rules, func(r RetentionRule) bool { return r.Matches(name) })
		if first < 0 || p.Rules[first].Keep == 0 {
			continue
		}
		by := p.Rules[first]
		for _, r := range p.Rules[first+1:] {
			if isLonger := r.Keep == 0 || r.Keep > by.Keep; !isLonger || !r.Matches(name) {
				continue
			}
			i := slices.IndexFunc(hidden, func(h HiddenRule) bool { return h.Rule == r.Pattern && h.By == by.Pattern })
			if i < 0 {
				i = len(hidden)
				hidden = append(hidden, HiddenRule{Rule: r.Pattern, By: by.Pattern})
			}
			hidden[i].Metrics = append(hidden[i].Metrics, name)
		}
	}
	return hidden
}

func cutoffOf(now Timestamp, keep time.Duration) Timestamp {
	if keep == 0 {
		return TimestampMin
	}
	const hour = Timestamp(3600_000_000)
	at := now - Timestamp(keep.Microseconds())
	offset := at % hour
	if offset < 0 {
		offset += hour
	}
	return max(TimestampMin, at-offset)
}

// CutoffRule is the cut-off of the metrics that match Pattern.
type CutoffRule struct {
	Pattern string
	Before  Timestamp // TimestampMin: none
}

// Cutoffs give, for every metric, the time before which samples expire: the first rule whose pattern matches applies,
// or else Default. The zero Cutoffs are not valid: use RetentionPolicy.Cutoffs.
type Cutoffs struct {
	// Epoch is the policy's: cut-offs of a later epoch replace those of an earlier one.
	Epoch   uint64
	Default Timestamp // TimestampMin: none
	Rules   []CutoffRule
}

// Equal reports whether both are the same cut-offs of the same epoch.
func (c Cutoffs) Equal(d Cutoffs) bool {
	return c.Epoch == d.Epoch && c.Default == d.Default && slices.Equal(c.Rules, d.Rules)
}

// Of returns the cut-off of the metric name; samples at it are kept.
func (c Cutoffs) Of(name Metric) Timestamp {
	for _, r := range c.Rules {
		if matchPattern(r.Pattern, name.text) {
			return r.Before
		}
	}
	return c.Default
}

// matchPattern reports whether text matches the glob pattern.
func matchPattern(pattern, text string) bool {
	// In path.Match, * does not cross slashes, which are ordinary characters here.
	ok, err := path.Match(escapePattern(strings.ReplaceAll(pattern, "/", "\x00")),
		strings.ReplaceAll(text, "/", "\x00"))
	return ok && err == nil
}

// escapePattern escapes all metacharacters of path.Match except * and ?.
func escapePattern(pattern string) string {
	return strings.NewReplacer(`\`, `\\`, `[`, `\[`, `]`, `\]`).Replace(pattern)
}
