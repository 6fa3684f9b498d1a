package plan_test

import (
	"encoding/binary"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/plan"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	sealBytes    = plan.SealBytesDefault
	reserveBytes = 512 << 20
)

// samples has the bytes of each metric in a run. A sample takes one byte, and a window is one day.
type samples map[catalog.MetricID]int64

func (s samples) bytes() (sum int64) {
	for _, bytes := range s {
		sum += bytes
	}
	return sum
}

type runKey struct {
	gen, day int64
	file     *shardfile.Sealed
}

func keyOf(r shardfile.Run) runKey { return runKey{r.Gen, r.Day, r.File} }

// simulatedShard executes steps on numbers instead of files.
type simulatedShard struct {
	plan.State
	t           *testing.T
	content     map[runKey]samples
	seriesBytes int64 // of the head
	holeBytes   int64 // the part of the head's free blocks that takes no disk space
	diskBytes   int64
	serial      uint64

	ingested  int64
	rewritten int64 // into sealed files, other than for a deletion or a full disk
	steps     map[plan.Kind]int
}

func newShard(t *testing.T) *simulatedShard {
	t.Helper()
	s := &simulatedShard{t: t, content: map[runKey]samples{}, diskBytes: 1 << 50, steps: map[plan.Kind]int{}}
	s.Options = plan.Options{SealBytes: sealBytes, RewriteFreeBytesMin: 256 << 10}
	s.Head.Format = shardfile.FormatSealed
	s.Disk.ReserveBytes = reserveBytes
	s.SinceRewriteFailed = time.Hour
	s.measure()
	return s
}

// measure updates the space of the head, which reuses its free blocks, and of the disk.
func (s *simulatedShard) measure() {
	used := s.seriesBytes + shardfile.RowsOf(shardfile.HeadRuns(s.Runs))
	s.Head.Bytes = max(s.Head.Bytes, used)
	s.Head.Free = s.Head.Bytes - used
	s.holeBytes = min(s.holeBytes, s.Head.Free)
	s.Disk.FreeBytes = s.diskBytes - (s.Head.Bytes - s.holeBytes)
	for _, f := range s.Sealed {
		s.Disk.FreeBytes -= f.File.Bytes
	}
	s.Disk.WasFull = s.Disk.WasFull || s.Disk.IsFull()
}

func (s *simulatedShard) addRun(key runKey, content samples) shardfile.Run {
	r := shardfile.Run{
		Gen: key.gen, Day: key.day, Days: 1, Rows: content.bytes(), Form: shardfile.AsChunks, File: key.file,
		From: key.day * shardfile.DayMicros, To: (key.day+1)*shardfile.DayMicros - 1,
	}
	if r.Rows > 0 {
		s.Runs = append(s.Runs, r)
		s.content[key] = content
	}
	return r
}

// takeRuns removes runs of one day, and returns their live samples.
func (s *simulatedShard) takeRuns(runs ...shardfile.Run) samples {
	live := samples{}
	for _, r := range runs {
		for id, bytes := range s.content[keyOf(r)] {
			if s.isLive(r, id) {
				live[id] += bytes
			}
		}
		delete(s.content, keyOf(r))
		s.Runs = slices.DeleteFunc(s.Runs, func(other shardfile.Run) bool { return keyOf(other) == keyOf(r) })
	}
	s.Head.IsReleased = false
	s.Head.Rewritten = false
	return live
}

func (s *simulatedShard) isLive(r shardfile.Run, id catalog.MetricID) bool {
	return r.From >= s.Cutoffs.Of(id) && !r.HidesMetric(id)
}

// flush adds samples by day, unless the disk is full.
func (s *simulatedShard) flush(days map[int64]samples) {
	if s.Disk.IsFull() {
		return
	}
	s.Durable++
	for _, day := range slices.Sorted(maps.Keys(days)) {
		s.ingested += s.addRun(runKey{gen: s.Durable, day: day}, days[day]).Rows
	}
	s.Head.Rewritten = false
	s.measure()
}

func (s *simulatedShard) setCutoffs(next shardfile.Cutoffs) {
	for i, f := range s.Sealed {
		for id := range f.File.EachMetric() {
			if next.Of(id) > f.Runs[0].From && s.Cutoffs.Of(id) <= f.Runs[len(f.Runs)-1].From {
				s.Sealed[i].NeedsReview = true
			}
		}
	}
	s.Cutoffs = next
}

// deleteSealed masks a metric in the sealed runs of some days.
func (s *simulatedShard) deleteSealed(id catalog.MetricID, days metric.Interval) {
	mask := &shardfile.Mask{Metrics: []catalog.MetricID{id}, Deletes: true}
	for i, f := range s.Sealed {
		for k, r := range f.Runs {
			if days.Contains(r.Day) && r.MayHave(mask.Metrics) {
				f.Runs[k].Masks = append(r.Masks, mask)
				s.Sealed[i].NeedsReview = true
			}
		}
	}
}

// maintain takes steps until the planner comes to rest.
func (s *simulatedShard) maintain(mode plan.Mode) {
	for range 50 + 4*len(s.Sealed) {
		step := plan.Next(s.State, mode)
		if step.Kind == plan.Rest {
			s.Disk.WasFull = s.Disk.IsFull()
			return
		}
		s.steps[step.Kind]++
		s.execute(step)
		s.measure()
	}
	s.t.Fatalf("maintenance does not come to rest: %+v", plan.Next(s.State, mode))
}

func (s *simulatedShard) execute(step plan.Step) {
	for _, runs := range step.Compactions {
		s.addRun(keyOf(runs[len(runs)-1]), s.takeRuns(runs...))
	}
	switch step.Kind {
	case plan.Compact:
	case plan.Expire:
		for _, r := range shardfile.HeadRuns(s.Runs) {
			s.addRun(keyOf(r), s.takeRuns(r))
		}
		s.Expired = s.Cutoffs
	case plan.PunchHoles:
		s.holeBytes = s.Head.Free
		s.Head.PunchedBytes = s.Head.Free
		s.Head.IsReleased = true
	case plan.RewriteHead:
		s.checkFits(s.Head.Used())
		s.Head.Space = plan.Space{Rewritten: true}
		s.Head.IsReleased = true
		s.Head.SinceRewrite = 0
	case plan.WeighSeries:
		s.Head.Series = plan.SeriesWeight{Bytes: s.seriesBytes, Ended: s.Head.EndedSeries}
	case plan.Review:
		s.review(s.sealedFile(step.File.File))
	case plan.Scrub:
		s.sealedFile(step.File.File).NeedsScrub = false
	case plan.Seal:
		if bytes := shardfile.RowsOf(step.Inputs); bytes < sealBytes {
			s.t.Fatalf("a seal of only %d bytes", bytes)
		}
		s.seal(step.Inputs)
	case plan.RewriteSealed:
		isForced := s.Disk.WasFull || s.sealedFile(step.Inputs[0].File).HasDeleted
		if written := s.seal(step.Inputs); !isForced {
			s.rewritten += written
		}
	default:
		s.t.Fatalf("unexpected step %+v", step)
	}
}

func (s *simulatedShard) sealedFile(file *shardfile.Sealed) *plan.SealedFile {
	return &s.Sealed[slices.IndexFunc(s.Sealed, func(f plan.SealedFile) bool { return f.File == file })]
}

func (s *simulatedShard) checkFits(bytes int64) {
	const rounding = 1 << 10
	if bytes > 0 && s.Disk.FreeBytes-bytes+rounding < reserveBytes/4 {
		s.t.Fatalf("a step writes %d bytes, and %d are free", bytes, s.Disk.FreeBytes)
	}
}

func (s *simulatedShard) review(f *plan.SealedFile) {
	tally, hasDeleted := plan.NewTally(s.Cutoffs), false
	for _, r := range f.Runs {
		for id, bytes := range s.content[keyOf(r)] {
			day := shardfile.DayTotal{Metric: id, Day: archive.Day(r.Day), Bytes: bytes}
			if r.HidesMetric(id) {
				hasDeleted = true
				bytes = 0
			}
			tally.Add(day, bytes)
		}
	}
	f.Remains = tally.Remains()
	f.HasDeleted = hasDeleted
	f.NeedsReview = false
}

// seal replaces runs by sealed files, and returns their size.
func (s *simulatedShard) seal(inputs []shardfile.Run) (written int64) {
	s.Sealed = slices.DeleteFunc(s.Sealed, func(f plan.SealedFile) bool {
		return slices.ContainsFunc(inputs, func(r shardfile.Run) bool { return r.File == f.File })
	})
	var f *plan.SealedFile
	for _, runs := range shardfile.ByWindow(inputs) {
		live := s.takeRuns(runs...)
		if len(live) == 0 {
			continue
		}
		if f == nil || f.File.Weight+live.bytes() > s.FileWeightMax() {
			f = s.newFile()
		}
		key := keyOf(runs[len(runs)-1])
		key.file = f.File
		f.Runs = append(f.Runs, s.addRun(key, live))
		for id := range live {
			f.File.Metrics = append(f.File.Metrics, metric.Instant(int64(id)))
		}
		f.File.Metrics = metric.Coalesce(f.File.Metrics, 1)
		f.Live += live.bytes()
		f.File.Weight = f.Live
		f.File.Bytes = f.Live
		written += live.bytes()
	}
	s.checkFits(written)
	return written
}

func (s *simulatedShard) newFile() *plan.SealedFile {
	s.serial++
	file := &shardfile.Sealed{}
	binary.BigEndian.PutUint64(file.SHA256[:], s.serial)
	s.Sealed = append(s.Sealed, plan.SealedFile{FileRuns: shardfile.FileRuns{File: file}, NeedsScrub: true})
	return &s.Sealed[len(s.Sealed)-1]
}

// sealedBytes counts the live, the dead and, among those, the deleted bytes of the sealed files, without the planner.
func (s *simulatedShard) sealedBytes() (live, dead, deleted int64) {
	for _, f := range s.Sealed {
		for _, r := range f.Runs {
			for id, bytes := range s.content[keyOf(r)] {
				if s.isLive(r, id) {
					live += bytes
				} else {
					dead += bytes
				}
				if r.HidesMetric(id) {
					deleted += bytes
				}
			}
		}
	}
	return live, dead, deleted
}
