package cluster

import "github.com/raftmetrics/raftmetrics/domain/fault"

// Feature is a stored or replicated format that nodes of an earlier release cannot read. It is used only from its
// format level on.
type Feature uint8

// The features, in the order of their levels.
const (
	// SpecialValues lets the logs of shards hold samples whose values are not finite.
	SpecialValues Feature = iota
	// OwnKeys scopes idempotency keys to their callers.
	OwnKeys
	// DeletedCount makes shards respond to a deletion with the number of deleted samples.
	DeletedCount
	// ListedNames lets nodes query each other for the series of metrics that match a pattern.
	ListedNames
	// LeadSteps lets nodes query each other for the steps that lead into a range, and for calendar windows.
	LeadSteps
	// Chunks lets shard files hold samples in chunks, and lack rollups.
	Chunks
	// EvenShards lets a cluster be founded with version 2 of the shard map.
	EvenShards
	// Claims lets nodes claim idempotency keys in frames of their own.
	Claims
	// Slots lets writes name the slot of their scrape.
	Slots
	// Documents lets the cluster state hold documents.
	Documents
	// KeepValues lets writes say that their stale markers replace no value.
	KeepValues
	// ExtendedSeries lets the logs of shards hold series for which IsExtended holds.
	ExtendedSeries
	// ExperimentalRules lets stored rule files use experimental functions of PromQL.
	ExperimentalRules
	// LogBlobs lets the Raft log keep the data of its entries in blob files.
	LogBlobs
	// EqualRoles lets a few workers among control nodes count like these in placements. Earlier releases would keep
	// moving replicas and leaders back to the workers.
	EqualRoles
	// LeaderNumbers lets gateways without a replica of a shard learn series numbers from its leader.
	LeaderNumbers
	// EndedSeries lets the logs of shards end series, and their files hold an index of those.
	EndedSeries
	// Archive lets the cluster state hold an archive, and the logs and files of shards its boundary.
	Archive
	// DeleteByLabel lets the logs of shards hold deletions of some series, and of several metrics.
	DeleteByLabel
	// DeltaSeries lets OTLP store delta series, which PromQL of earlier releases would take for totals.
	DeltaSeries
	// KeepTies lets a write replace stored samples with several of the same series and timestamp.
	KeepTies
	// StoreNotes lets the archive's state hold owed pins, and what a probe has found out about the store.
	StoreNotes
	// MonthlyFiles lets the archive have monthly files, which earlier releases would keep after a deletion.
	MonthlyFiles
	// DeltaIDs lets a millisecond of a delta series hold several deltas, which shards tell apart by metric.DeltaID.
	DeltaIDs
	// RetentionSize lets the retention policy have a size limit.
	RetentionSize
	// ConfirmedTime lets the cluster state hold the time that an operator has confirmed for retention.
	ConfirmedTime
	// LongMatchers lets deletions and silences hold matchers with long lists of values.
	LongMatchers
	// ArchiveEpochs lets the archive's boundary move back, and its state give up days and take them over.
	ArchiveEpochs
	// RecordChunks lets shard files hold histograms and deltas in chunks of records.
	RecordChunks
	// SizeExemptions lets the cluster state say which replicas count towards the size limit, and lets that limit
	// expire days although a rule keeps metrics forever. Earlier releases would expire those metrics, too.
	SizeExemptions
	// WholeRecords lets deletions in the logs of shards and in the archive's state select records, not stored values.
	WholeRecords
	// SlotsByLabels lets the schedule of a target depend only on its labels, and not on its URL.
	SlotsByLabels
	// MergeWrites lets shards compare a write with their samples, and store event IDs.
	MergeWrites
	// SealedFiles lets shards move older samples from their head into sealed files, which snapshots and backups carry.
	SealedFiles
	// DayDigests lets replicas be compared by a digest of each day.
	DayDigests
	// Outbox lets the logs and states of shards hold what remote write needs: outgoing writes, and cursors.
	Outbox
	// RandomSessions lets the registration of a session skip a random number of ids.
	RandomSessions
)

var featureLevels = [...]FormatLevel{
	SpecialValues: 2,

	OwnKeys: 3, DeletedCount: 3, ListedNames: 3, LeadSteps: 3, Chunks: 3, EvenShards: 3, Claims: 3, Slots: 3,
	Documents: 3,

	KeepValues: 4, ExtendedSeries: 4, ExperimentalRules: 4, LogBlobs: 4, EqualRoles: 4, LeaderNumbers: 4,
	EndedSeries: 4, Archive: 4, DeleteByLabel: 4, DeltaSeries: 4,

	StoreNotes: 5, MonthlyFiles: 5,

	KeepTies: 5,
	DeltaIDs: 5, RecordChunks: 5,

	RetentionSize: 5, LongMatchers: 5, ConfirmedTime: 5,
	ArchiveEpochs: 5,

	SizeExemptions: 6, WholeRecords: 6, SlotsByLabels: 6, MergeWrites: 6,

	SealedFiles: 7, DayDigests: 7, Outbox: 7, RandomSessions: 7,
}

// ErrLongMatchers rejects a deletion or silence that needs LongMatchers.
var ErrLongMatchers = fault.New(fault.Conflict, "upgrade_needed",
	"a matcher of this length needs format level 5; split it, or upgrade the cluster once all nodes run "+
		"this version")

// Level returns the lowest format level that has the feature.
func (f Feature) Level() FormatLevel { return featureLevels[f] }

// Enabled reports whether the level has the feature.
func (l FormatLevel) Enabled(f Feature) bool { return l >= f.Level() }

// Enabled reports whether the cluster may use the feature. LeadSteps is never stored, so a single node has it at any
// level.
func (s *State) Enabled(f Feature) bool {
	return s.FormatLevel().Enabled(f) || f == LeadSteps && len(s.Nodes()) <= 1
}
