package health

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Each rule below returns what is wrong and what to do, or "" if there is no problem. It takes its inputs as values,
// and returns at once. The table in checks.go says where the values come from.

const (
	// diskLeastLeft is how long the disk's free space must last at the pace of the last hours.
	diskLeastLeft = 3 * 24 * time.Hour
	// nearLimit is the part of a limit from which on it is a problem that it will be reached.
	nearLimit = 0.8
	// EndsSoon is how long certificates and tokens of clients must still be valid.
	EndsSoon = 14 * 24 * time.Hour
	// clockOffsetMax is how much this node's clock may differ from the cluster's.
	clockOffsetMax = time.Second
	// clockJumpMost is by how much the cluster's clocks may differ from the retention time. Samples expire by whole
	// hours, so nobody notices less.
	clockJumpMost = 2 * time.Hour
)

// DiskFull checks the free bytes of a disk of which least must stay free.
func DiskFull(free, least int64) string {
	if free >= least {
		return ""
	}
	return fmt.Sprintf("the disk of DATA_DIR has %s free, less than the %s that must stay free",
		size(free), size(least))
}

// LacksSpace describes what full disks mean for writes. own is the result of DiskFull for this node.
func LacksSpace(own string, shortage cluster.Shortage) string {
	switch {
	case shortage.Exists() && own != "":
		return fmt.Sprintf("writes are rejected for %s, because %v: %s; free some space",
			NameShards(shortage.Shards), shortage, own)
	case shortage.Exists():
		return fmt.Sprintf("writes are rejected for %s, because %v; free some space there",
			NameShards(shortage.Shards), shortage)
	case own != "":
		return own + "; writes continue because other replicas have space, but this node stops when it has none " +
			"left; free some space"
	}
	return ""
}

// DiskFilling checks the free bytes at a monotonic time, and remembers them in f.
func (f *Forecast) DiskFilling(now time.Duration, free, least int64) string {
	f.Add(now, free)
	left, shrinks := f.Left(free, least)
	switch {
	case free < least: // DiskFull says so
	case shrinks && left < diskLeastLeft:
		return fmt.Sprintf("at the pace of the last hours writes will be rejected in %v: the disk of DATA_DIR has %s "+
			"free; free some space or keep samples for a shorter time",
			left.Round(time.Hour), size(free))
	case free < 2*least:
		return fmt.Sprintf("the disk of DATA_DIR has %s free, and writes are rejected below %s; free some space",
			size(free), size(least))
	}
	return ""
}

// size returns bytes in whole MiB, or GiB if they are whole.
func size(bytes int64) string {
	if bytes >= 1<<30 && bytes%(1<<30) == 0 {
		return strconv.FormatInt(bytes>>30, 10) + "GiB"
	}
	return strconv.FormatInt(bytes>>20, 10) + "MiB"
}

// ShardsUnavailable checks the shards that this node can't read or write. severed are those of them whose leaders only
// other nodes reach.
func ShardsUnavailable(ids []shard.ID, severed map[shard.ID]cluster.NodeID) string {
	if len(ids) == 0 {
		return ""
	}
	if len(severed) > 0 {
		leaders := map[string]bool{}
		for _, node := range severed {
			leaders[node.String()] = true
		}
		return "this node can't write " + NameShards(slices.Sorted(maps.Keys(severed))) +
			": it gets no response from " +
			strings.Join(slices.Sorted(maps.Keys(leaders)),
				", ") + ", which other nodes reach; fix the network between them. Until then /readyz is 503"
	}
	return "this node can't read or write " + NameShards(ids) +
		": no leader is known or reached; GET /cluster shows which nodes are unreachable: start them again, " +
		"or use raftmetrics recover if most replicas are lost for good"
}

// NotAMember checks the reason for which the cluster does not accept this node.
func NotAMember(why string) string {
	if why == "" {
		return ""
	}
	return "the cluster does not accept this node as a member: " + why
}

// DuplicateNodes checks the descriptions of processes that have a running member's identity.
func DuplicateNodes(duplicates []string) string {
	if len(duplicates) == 0 {
		return ""
	}
	return strings.Join(duplicates, "; ") + "; it was started on a copy of that node's DATA_DIR, and is rejected " +
		"while the first runs: stop it"
}

// divergedRemedy says how to save the samples of a diverged replica.
const divergedRemedy = "first check the other nodes. If several report this problem, empty none: stop all nodes, " +
	"and run raftmetrics recover on their directories. Otherwise stop this node, move its DATA_DIR aside, and " +
	"start the node with an empty one. Then run raftmetrics recover on the old directory alone, start a single " +
	"node on the result, and read the samples with raftmetrics export"

// ReplicaCorrupt checks replicas that are corrupt or have lost entries, and those that alone have acknowledged samples.
func ReplicaCorrupt(corrupt, apart []cluster.RaftGroup) string {
	if len(apart) > 0 {
		names := make([]string, len(apart))
		for i, g := range apart {
			names[i] = g.String()
		}
		slices.Sort(names)
		return "most replicas of " + strings.Join(names, ", ") + " have lost acknowledged writes, for example " +
			"because their disks were reverted to snapshots. The cluster continues without those writes, but this " +
			"node still has them. To save them, " + divergedRemedy
	}
	if len(corrupt) > 0 {
		return fmt.Sprintf(
			"%d replicas on this node are corrupt or have lost entries, the first of %v: a cluster replaces them "+
				"while most replicas are intact; otherwise stop all nodes and use raftmetrics recover; "+
				"a single node needs a backup", len(corrupt), corrupt[0],
		)
	}
	return ""
}

// LogShortened checks replicas whose log had lost its end when the node started. It says so until the next start:
// nobody can bring the samples back.
func LogShortened(groups []cluster.RaftGroup) string {
	if len(groups) == 0 {
		return ""
	}
	return fmt.Sprintf("the disk had lost the newest part of the Raft log when this node started, seen at %d "+
		"replicas, the first of %v: samples from just before the node ended may be missing; "+
		"send them again if you can, and see that the disk keeps what it reports as written", len(groups), groups[0])
}

// ReplicasAdded reports the progress of shards that are getting more replicas.
func ReplicasAdded(ids []shard.ID, all int) string {
	if len(ids) == 0 {
		return ""
	}
	return fmt.Sprintf("replicas are being added: %d of %d shards have all of theirs", all-len(ids), all)
}

// MixedVersions checks the versions that nodes report.
func MixedVersions(reports []outbound.HeardReport) string {
	versions := map[string]bool{}
	for _, r := range reports {
		if r.Version != "" {
			versions[r.Version] = true
		}
	}
	if len(versions) < 2 {
		return ""
	}
	return "nodes run different versions: " + strings.Join(slices.Sorted(maps.Keys(versions)),
		", ") + "; finish the upgrade"
}

// ClockOffset checks by how much this node's clock differs from the cluster's.
func ClockOffset(offset time.Duration) string {
	if offset.Abs() <= clockOffsetMax {
		return ""
	}
	return fmt.Sprintf("this node's clock differs from the cluster's by %v; let NTP set it",
		offset.Round(time.Second/10))
}

// ClockJumped checks by how much the retention time is behind now, the time of the cluster's clocks.
func ClockJumped(now metric.Timestamp, behind time.Duration) string {
	const remedy = "; set the clocks right, or if they are, run raftmetrics retention confirm"
	switch {
	case behind > clockJumpMost:
		return fmt.Sprintf("samples are deleted as if it were %s earlier than the cluster's clocks show (%v): "+
			"these have jumped, or the cluster stood still; "+
			"that ends by itself when clients send timestamps that agree with the clocks for a while%s",
			metric.FormatRetention(behind.Round(time.Hour)), now, remedy)
	case behind < -clockJumpMost:
		return fmt.Sprintf("the cluster's clocks (%v) were set back by %s%s",
			now, metric.FormatRetention(-behind.Round(time.Hour)), remedy)
	}
	return ""
}

// MemtableFull checks the memory of recent samples.
func MemtableFull(used, limit int64) string {
	if used < limit/100*95 {
		return ""
	}
	return fmt.Sprintf(
		"writes wait or are rejected: recent samples take all of their %s of memory; "+
			"send less, or raise MEMTABLE_MEMORY_LIMIT", size(limit),
	)
}

// SeriesOfMetric checks the metric with most series in a shard.
func SeriesOfMetric(name metric.Metric, in shard.ID, series, limit int) string {
	when := rejection(series, limit)
	if when == "" {
		return ""
	}
	return fmt.Sprintf("new series of the metric %v %s: shard %v has %d of them; GET /series/top?by=tag shows which "+
		"tags have most values; send tags with fewer different values, or delete the metric",
		name, when, in, series)
}

// SeriesOfShard checks the shard with most series.
func SeriesOfShard(id shard.ID, series, limit int) string {
	when := rejection(series, limit)
	if when == "" {
		return ""
	}
	return fmt.Sprintf(
		"new series %s: shard %v has %d; GET /series/top shows who has most; delete metrics, "+
			"or send tags with fewer different values", when, id, series,
	)
}

// rejection says whether something is rejected because there are so many of it, or will be soon.
func rejection(count, limit int) string {
	switch {
	case count >= limit:
		return "are rejected"
	case float64(count) >= nearLimit*float64(limit):
		return fmt.Sprintf("will be rejected at %d", limit)
	}
	return ""
}

// KeysFull checks the part of the idempotency keys that a shard can remember and does.
func KeysFull(id shard.ID, used float64) string {
	if used < nearLimit {
		return ""
	}
	when := "will soon get"
	if used >= 1 {
		when = "get"
	}
	return fmt.Sprintf(
		"writes with an Idempotency-Key %s 429: shard %v remembers %.0f %% of the keys that it can; "+
			"send larger batches, each with one key, or go on in an hour, when keys are forgotten", when, id, 100*used,
	)
}

// CertificateExpires checks when the certificate for clients expires.
func CertificateExpires(now, expiry time.Time) string {
	left := expiry.Sub(now)
	switch {
	case left <= 0:
		return fmt.Sprintf(
			"clients reject the certificate in TLS_CERT_FILE, which expired on %s; replace the file, "+
				"it is read again at once", expiry.UTC().Format(time.DateOnly),
		)
	case left < EndsSoon:
		return fmt.Sprintf(
			"the certificate in TLS_CERT_FILE expires on %s, then clients reject it; replace the file, "+
				"it is read again at once", expiry.UTC().Format(time.DateOnly),
		)
	}
	return ""
}

// TokenEnd is when the token in a line of TOKENS_FILE ends.
type TokenEnd struct {
	Line int
	At   time.Time
}

// TokenEnds checks tokens that have ended or end soon, the first one first. It names them by their lines: everybody
// with the scope read sees it.
func TokenEnds(now time.Time, ends []TokenEnd) string {
	if len(ends) == 0 {
		return ""
	}
	first := ends[0].At.UTC().Format(time.DateOnly)
	when := "ends on " + first + ", then its clients are rejected"
	if ends[0].At.Before(now) {
		when = "ended on " + first + ", so its clients are rejected"
	}
	problem := fmt.Sprintf("the token in line %d of TOKENS_FILE %s; write a later day or another token, "+
		"or remove the line", ends[0].Line, when)
	if len(ends) == 1 {
		return problem
	}
	lines := make([]string, len(ends))
	for i, e := range ends {
		lines[i] = strconv.Itoa(e.Line)
	}
	return problem + " (this concerns lines " + strings.Join(lines, ", ") + ")"
}

// NotificationsFail checks the last response of each receiver of notifications; nil means accepted.
func NotificationsFail(results []error) string {
	var reasons []string
	for _, err := range results {
		if err != nil {
			reasons = append(reasons, fault.From(err).Message())
		}
	}
	if len(reasons) == 0 {
		return ""
	}
	return "people may miss alerts: " + strings.Join(reasons, "; ") +
		"; make sure that it is reachable, or change its address, and try it with raftmetrics alerts test"
}
