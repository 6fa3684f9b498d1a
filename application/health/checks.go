package health

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// ClusterAfter is how long a change in the cluster may take before it is a problem.
	ClusterAfter = 5 * time.Second
	// memtableFullAfter is how long the memtables may use nearly all of their memory: short peaks are normal.
	memtableFullAfter = 30 * time.Second
	// mixedVersionsAfter is how long a rolling upgrade may take.
	mixedVersionsAfter = 24 * time.Hour
	// aheadScanInterval is the time between two scans of all series for samples in the future.
	aheadScanInterval = 10 * time.Second
)

// Credentials are the node's tokens and certificate, and the files that options name. All methods return at once.
type Credentials interface {
	// RejectedFiles returns why files cannot be used as they are now, without their paths.
	RejectedFiles() []string
	// ExposedFiles returns the options whose files hold secrets that every user of the machine can read.
	ExposedFiles() []string
	// CertificateExpiry returns when the certificate of the HTTP API expires, or false for plain HTTP.
	CertificateExpiry() (time.Time, bool)
	// TokenEnds returns the tokens that expire before the given time, earliest first.
	TokenEnds(before time.Time) []TokenEnd
}

// Inspector finds the problems of a node and of its cluster. It is safe for concurrent use.
type Inspector struct {
	Reporter    *Reporter
	Disk        *Disk
	Credentials Credentials
	Clock       outbound.Clock

	member atomic.Pointer[Member]
}

// Attach starts the checks of a member, once the node has joined a cluster and opened its data.
func (i *Inspector) Attach(m *Member) { i.member.Store(m) }

// Checks returns the checks for Reporter.Watch. A new one needs a row here, its message in rules.go and, if monitoring
// should see it, a metric in package telemetry and an alert in deploy/alerts.yml.
func (i *Inspector) Checks() []Check {
	return []Check{
		{Code: "disk_full", Rejects: true, Find: i.findFullDisks},
		{Code: "disk_filling", Find: i.Disk.findFilling()},
		{Code: "disk_failed", Find: i.ofMember((*Member).findFailedDisks)},
		{Code: "disk_slow", After: ClusterAfter, Find: i.ofMember((*Member).findSlowDisks)},
		// One look may fall into a handover of leadership. The status itself never waits.
		{Code: "shards_unavailable", After: watchInterval / 2, Rejects: true, Find: i.findImpeded},
		{Code: "not_a_member", Rejects: true, Find: i.ofMember((*Member).findRejection)},
		{Code: "replica_corrupt", After: ClusterAfter, Find: i.ofMember((*Member).findCorrupt)},
		{Code: "log_shortened", Informational: true, Find: i.ofMember((*Member).findShortened)},
		{Code: "log_tail_discarded", Informational: true, Find: i.ofMember((*Member).findDiscardedTail)},
		{Code: "under_replicated", After: ClusterAfter, Find: i.ofMember((*Member).findUnderReplicated)},
		{Code: "catching_up", After: ClusterAfter, Find: i.Reporter.findCatchingUp},
		{Code: "copies_made", Informational: true, After: ClusterAfter, Find: i.ofMember((*Member).findCopying)},
		{Code: "nodes_silent", After: ClusterAfter, Find: i.ofMember((*Member).findUnreachable)},
		{Code: "link_down", After: ClusterAfter, Find: i.ofMember((*Member).findLinksDown)},
		{Code: "clock_offset", After: ClusterAfter, Find: i.ofMember((*Member).findClockOffset)},
		{Code: "samples_ahead", Informational: true, Find: i.findAhead()},
		{Code: "clock_jumped", After: ClusterAfter, Find: i.ofMember((*Member).findClockJump)},
		{Code: "retention_pattern", Find: i.ofMember((*Member).findRetentionPattern)},
		{Code: "memtable_full", After: memtableFullAfter, Find: i.ofMember((*Member).findMemtableFull)},
		{Code: "memory_short", After: memtableFullAfter, Find: i.ofMember((*Member).findMemoryShort)},
		{Code: "series_limit", Find: i.ofMember((*Member).findSeriesLimit)},
		{Code: "idempotency_window_full", Find: i.ofMember((*Member).findKeysFull)},
		{Code: "certificate_expires", Find: i.findCertificateExpiry},
		{Code: "file_refused", Find: i.findRejectedFile},
		{Code: "secrets_exposed", Find: i.findExposedFile},
		{Code: "token_ends", Find: i.findTokenEnd},
		{Code: "flush_failed", Find: i.ofMember((*Member).findFlushFailed)},
		{Code: "merge_failed", Find: i.ofMember((*Member).findCompactionFailed)},
		{Code: "backup_failed", Find: i.ofMember((*Member).findBackupFailed)},
		{Code: "upgrade_pending", Informational: true, Find: i.ofMember((*Member).findUpgradePending)},
		{Code: "mixed_versions", After: mixedVersionsAfter, Find: i.ofMember((*Member).findMixedVersions)},
	}
}

// ofMember returns a check that finds nothing until Attach.
func (i *Inspector) ofMember(find func(*Member) string) func() string {
	return func() string {
		if m := i.member.Load(); m != nil {
			return find(m)
		}
		return ""
	}
}

func (i *Inspector) findFullDisks() string {
	own := i.Disk.findFull()
	if m := i.member.Load(); m != nil {
		return LacksSpace(own, m.Space.Shortage(own != ""))
	}
	if own != "" {
		return own + "; free some space"
	}
	return ""
}

func (i *Inspector) findImpeded() string {
	h := i.Reporter.Health(context.Background())
	if h.Status != inbound.Degraded {
		return ""
	}
	ids := make([]shard.ID, len(h.Impeded))
	for at, id := range h.Impeded {
		ids[at] = shard.ID(id)
	}
	var severed map[shard.ID]cluster.NodeID
	if m := i.member.Load(); m != nil {
		severed = m.Locator.Severed()
	}
	return ShardsUnavailable(ids, severed)
}

// findAhead returns a check that remembers the result of its last scan.
func (i *Inspector) findAhead() func() string {
	var found string
	var scanned time.Duration
	return func() string {
		m, now := i.member.Load(), i.Clock.Monotonic()
		if m != nil && (scanned == 0 || now-scanned >= aheadScanInterval) {
			found, scanned = SamplesAhead(m.MetricsAhead()), now
		}
		return found
	}
}

func (i *Inspector) findCertificateExpiry() string {
	if expiry, ok := i.Credentials.CertificateExpiry(); ok {
		return CertificateExpires(i.Clock.Now(), expiry)
	}
	return ""
}

func (i *Inspector) findTokenEnd() string {
	now := i.Clock.Now()
	return TokenEnds(now, i.Credentials.TokenEnds(now.Add(EndsSoon)))
}

func (i *Inspector) findRejectedFile() string {
	reasons := i.Credentials.RejectedFiles()
	if len(reasons) == 0 {
		return ""
	}
	return "a file cannot be used, so its last valid content since this node started, if any, stays in use, " +
		"including removed tokens; fix it: " + strings.Join(reasons, "; ")
}

func (i *Inspector) findExposedFile() string {
	options := i.Credentials.ExposedFiles()
	if len(options) == 0 {
		return ""
	}
	return "every user of this machine can read the secrets in the file of " + strings.Join(options, " and of ") +
		"; take that right away, by chmod o-r, and change the secrets"
}
