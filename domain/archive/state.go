package archive

import (
	"cmp"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// The defaults of Settings.
const (
	AfterDefault     = 7 * 24 * time.Hour
	KeepLocalDefault = 30 * 24 * time.Hour
)

// Settings are what the operator chooses. Ages count from the end of a day.
type Settings struct {
	URL       string        `json:"url"`
	After     time.Duration `json:"after"`      // older days are closed and written
	KeepLocal time.Duration `json:"keep_local"` // older days are dropped from the shards
}

// Check returns Invalid for settings that make no sense.
func (s Settings) Check() error {
	switch {
	case s.URL == "":
		return fault.Field("url", "is missing", "a directory or an S3 bucket")
	case s.After < time.Hour:
		return fault.Field("after", "is "+metric.FormatRetention(s.After), "at least 1h")
	case s.KeepLocal < s.After:
		return fault.Field("keep_local", "is "+metric.FormatRetention(s.KeepLocal),
			"at least the age at which days are archived, "+metric.FormatRetention(s.After))
	}
	return nil
}

// ParseAge parses an age of Settings, such as 7d. field names it in errors.
func ParseAge(field, text string) (time.Duration, error) {
	age, err := metric.ParseRetention(field, text)
	if err != nil || age == 0 {
		return 0, fault.Field(field, "is "+fault.Quote(text),
			"a whole number of hours, days, weeks or years, such as 7d")
	}
	return age, nil
}

// Role is what a cluster may do in the store.
type Role string

// The roles.
const (
	Attaching Role = "attaching" // has not seen yet whether the store has a writer
	Writer    Role = "writer"
	Reader    Role = "read_only" // was restored, or attached to the archive of another cluster
	Fenced    Role = "fenced"    // was the writer until another cluster adopted the archive
)

// Trouble is why the archive makes no progress.
type Trouble struct {
	Code    string `json:"code"`
	Message string `json:"message"`
}

// CodeDiffers is the Trouble of a day that differs between shards and store, as after a deletion that failed halfway.
const CodeDiffers = "archive_differs"

// Deletion is the tombstones of one request.
type Deletion struct {
	Revision     uint64 // of the state that first had it
	Metrics      []metric.Metric
	Matchers     metric.Matchers
	Range        calendar.TimeRange
	WholeRecords bool
	Event        metric.EventID
}

// Overlaps reports whether the deletion covers a part of the day.
func (d Deletion) Overlaps(day Day) bool {
	return DayOf(d.Range.From()) <= day && day <= DayOf(d.Range.To())
}

// State is the archive's part of the cluster state; the zero State has no archive. Its slices are replaced, never
// changed. The JSON form is that of the cluster state, of backups and of an Index.
type State struct {
	Settings
	Role       Role   `json:"role"`
	Generation uint64 `json:"generation"` // of the writer whose versions these are
	Revision   uint64 `json:"revision"`   // grows with each change that an Index shows
	Step       uint64 `json:"step"`       // see Step
	// HeldSince, unless 0, is when the archive was configured on a cluster that may still import its history, or
	// when days were reopened.
	HeldSince metric.Timestamp `json:"held_since,omitempty"`

	// Each of these is the first day to which it does not apply yet. None is after the one above.
	Closing Day `json:"closing_before"` // gateways reject samples
	Closed  Day `json:"closed_before"`  // all shards reject samples
	Written Day `json:"written_before"` // days that had samples have a version
	Dropped Day `json:"dropped_before"` // queries read the archive

	Versions  []Version  `json:"days"` // ascending by day
	Deletions []Deletion `json:"deletions,omitempty"`
	Cutoffs   []Cutoffs  `json:"cutoffs,omitempty"`
	Damaged   []Day      `json:"damaged,omitempty"` // whose versions failed their last check; ascending
	Trouble   Trouble    `json:"trouble,omitzero"`

	// RestoredStep, unless 0, is the writer's Step when this Reader's shards were copied from it.
	RestoredStep uint64 `json:"restored_step,omitempty"`

	Owed []OwedPins `json:"owed_pins,omitempty"`
	// Unconditional is the URL of a store that was found to ignore conditional writes.
	Unconditional string `json:"unconditional,omitempty"`

	// Since format level 5.
	Epoch     uint64    `json:"epoch,omitempty"`     // of the Boundary
	Rewinds   uint64    `json:"rewinds,omitempty"`   // how often Dropped or Closed has fallen
	Reopening *Day      `json:"reopening,omitempty"` // the first of the days that are about to be opened
	Former    []Version `json:"former,omitempty"`    // of reopened days, from Written on; ascending
	Takeover  Takeover  `json:"takeover,omitzero"`
	Months    []Month   `json:"months,omitempty"`

	FormerDeletions []Deletion `json:"former_deletions,omitempty"` // hide samples only in Former
	FormerCutoffs   []Cutoffs  `json:"former_cutoffs,omitempty"`   // likewise
	Unpurged        []Unpurged `json:"unpurged,omitempty"`         // of detached archives, the latest first
}

// Enabled reports whether the cluster has an archive.
func (s State) Enabled() bool { return s.URL != "" }

// Used reports whether the cluster has an archive, or its shards have the epoch of a detached one.
func (s State) Used() bool { return s.Enabled() || s.Epoch > 0 }

// Needed returns all versions that the state refers to.
func (s State) Needed() []Version {
	return slices.DeleteFunc(slices.Concat(s.Versions, s.Former, s.Takeover.Versions), Version.IsEmpty)
}

// Boundary returns what the shards have to apply. Its Dropped is where queries switch from archive to shards.
func (s State) Boundary() Boundary {
	if !s.Enabled() {
		return Boundary{Closed: metric.TimestampMin, Dropped: metric.TimestampMin, Epoch: s.Epoch}
	}
	return Boundary{Closed: s.Closing.Start(), Dropped: s.Dropped.Start(), Epoch: s.Epoch}
}

// Version returns the version of a day, if it has one.
func (s State) Version(day Day) (Version, bool) {
	i, ok := s.find(day)
	if !ok {
		return Version{}, false
	}
	return s.Versions[i], true
}

// Between returns the versions of the days from first until before end; callers must not change them.
func (s State) Between(first, end Day) []Version {
	i, _ := s.find(first)
	j, _ := s.find(max(first, end))
	return s.Versions[i:j:j]
}

func (s State) find(day Day) (int, bool) {
	return slices.BinarySearchFunc(s.Versions, day, func(v Version, day Day) int { return cmp.Compare(v.Day, day) })
}

// View returns the dropped days, with what is hidden in the given metrics, or in all if none is given.
func (s State) View(names ...metric.Metric) View {
	view := View{URL: s.URL, Versions: s.Between(DayMin, s.Dropped)}
	for _, m := range s.Months {
		view.Months = append(view.Months, m.Version)
	}
	view.Hidden.Cutoffs = slices.Clone(s.Cutoffs)
	for _, d := range s.Deletions {
		for _, t := range d.Tombstones() {
			if len(names) == 0 || slices.Contains(names, t.Metric) {
				view.Hidden.Tombstones = append(view.Hidden.Tombstones, t)
			}
		}
	}
	return view
}

// Tombstones returns a tombstone for each metric.
func (d Deletion) Tombstones() []Tombstone {
	list := make([]Tombstone, len(d.Metrics))
	for i, name := range d.Metrics {
		list[i] = Tombstone{
			Metric: name, Matchers: d.Matchers, Range: d.Range, WholeRecords: d.WholeRecords, Event: d.Event,
		}
	}
	return list
}

// HeldUntil returns the time before which no day is closed, and whether that is after now. A hold that lies far in the
// future comes from a wrong clock, and does not count.
func (s State) HeldUntil(now metric.Timestamp) (metric.Timestamp, bool) {
	hold := metric.Timestamp(max(s.After.Microseconds(), dayMicros))
	return s.HeldSince + hold, s.HeldSince != 0 && now < s.HeldSince+hold && now > s.HeldSince-hold
}

// Detached returns the state for another cluster that was restored from this one: it only reads the archive.
func (s State) Detached() State {
	if s.Role == Writer || s.Role == Fenced {
		s.RestoredStep = s.Step
	}
	if s.Enabled() && s.Role != Attaching {
		s.Role = Reader
	}
	s.Owed = nil
	s.Trouble, s.Cutoffs = Trouble{}, slices.Clone(s.Cutoffs)
	for i := range s.Cutoffs {
		s.Cutoffs[i].Epoch = 0 // of no policy of the new cluster
	}
	return s
}

// Check returns Corrupt for a state that no changes lead to.
func (s State) Check() error {
	valid := s.Dropped <= s.Written && s.Written <= s.Closed && s.Closed <= s.Closing
	for i, v := range s.Versions {
		valid = valid && v.Day < s.Written && (i == 0 || s.Versions[i-1].Day < v.Day)
	}
	if !valid {
		return fault.New(fault.Corrupt, "invalid_archive_state", "the days of the archive's state are out of order")
	}
	return nil
}
