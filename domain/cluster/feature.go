package cluster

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
)

var featureLevels = [...]FormatLevel{
	SpecialValues: 2,

	OwnKeys: 3, DeletedCount: 3, ListedNames: 3, LeadSteps: 3, Chunks: 3, EvenShards: 3, Claims: 3, Slots: 3,
	Documents: 3,

	KeepValues: 4, ExtendedSeries: 4, ExperimentalRules: 4, LogBlobs: 4, EqualRoles: 4, LeaderNumbers: 4,
	EndedSeries: 4, Archive: 4, DeleteByLabel: 4, DeltaSeries: 4,
}

// Level returns the lowest format level that has the feature.
func (f Feature) Level() FormatLevel { return featureLevels[f] }

// Enabled reports whether the level has the feature.
func (l FormatLevel) Enabled(f Feature) bool { return l >= f.Level() }

// Enabled reports whether the cluster may use the feature. LeadSteps is never stored, so a single node has it at any
// level.
func (s *State) Enabled(f Feature) bool {
	return s.FormatLevel().Enabled(f) || f == LeadSteps && len(s.Nodes()) <= 1
}
