package archive

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// manifestSuffix ends the name of the object that an attempt writes last.
const manifestSuffix = "/manifest.json"

// storedState returns the last readable index, with the later versions that the store has. Their indexes may be lost.
func (p *adoption) storedState(ctx context.Context) (archive.State, error) {
	index, err := p.store.lastReadable(ctx)
	p.published = index
	if err != nil || p.own.Role == archive.Writer { // A writer's state has all days that count.
		return index, err
	}
	return p.withUnindexed(ctx, p.store, index, p.own)
}

// isAbandoned reports whether a version that is in no index was written before the backup, from a day that the restored
// shards hold. They have the later state of that day: what only the version has was deleted or has expired since.
func (p *adoption) isAbandoned(v archive.Version) bool {
	return p.own.RestoredStep > 0 && v.Day >= p.own.Dropped && !p.own.Takeover.Has(v.Day) &&
		slices.Compare(orderOf(v.Attempt), []uint64{p.own.Generation, p.own.RestoredStep + 1}) < 0 &&
		!slices.Contains(p.published.Offered().Versions, v)
}

// withUnindexed adds the store's later versions to an index, which may be the zero State.
func (c *Config) withUnindexed(ctx context.Context, o objects, index, own archive.State) (archive.State, error) {
	s := index
	if !index.Enabled() {
		s = archive.State{
			Settings: own.Settings, Role: archive.Writer,
			Closing: archive.DayMin, Closed: archive.DayMin, Written: archive.DayMin, Dropped: archive.DayMin,
		}
	}
	attempts, err := o.attemptsAfter(ctx, s, own)
	if err != nil || len(attempts) == 0 {
		return index, err
	}
	var newer []archive.Version
	indexed := s.WithFormer()
	for _, day := range slices.Sorted(maps.Keys(attempts)) {
		v := archive.Version{Day: day, Attempt: attempts[day]}
		if v.Checksum, err = o.checksum(ctx, daysPrefix+day.String()+"/"+v.Attempt+manifestSuffix); err != nil {
			return index, err
		}
		if _, replaces := indexed.Version(day); replaces {
			if err := c.Files.Verify(ctx, own.URL, v); isDamage(err) {
				continue // Its writer would not have committed it either.
			} else if err != nil {
				return index, err
			}
		}
		newer = append(newer, v)
		s.Generation = max(s.Generation, orderOf(v.Attempt)[0])
	}
	return s.WithNewer(newer), nil
}

// attemptsAfter returns the last complete attempt of each day that was written after a state.
func (o objects) attemptsAfter(ctx context.Context, s, own archive.State) (map[archive.Day]string, error) {
	last := map[archive.Day]string{}
	err := o.List(ctx, daysPrefix, func(info outbound.ObjectInfo) error {
		day, attempt, before := began(info.Name, s)
		isManifest := strings.HasSuffix(info.Name, manifestSuffix) && day != archive.DayMin // or else a probe
		if isManifest && !before && !isCutByDetach(attempt, own) &&
			slices.Compare(orderOf(attempt), orderOf(last[day])) > 0 {
			last[day] = attempt
		}
		return nil
	})
	return last, err
}

// isCutByDetach reports whether an attempt was under way when the cluster detached its current store. It may have
// samples that were imported after the deletions which the cluster remembers for that day's former version.
func isCutByDetach(attempt string, own archive.State) bool {
	order := orderOf(attempt)
	return order != nil && slices.ContainsFunc(own.Unpurged, func(u archive.Unpurged) bool {
		// Detach takes two steps, so no attempt that began in the last two was committed.
		return u.URL == own.URL && u.Generation == order[0] && (u.Step == order[1] || u.Step == order[1]+1)
	})
}

// orderOf returns the numbers in the name of an attempt, the generation first, or nil for another name.
func orderOf(attempt string) []uint64 {
	var generation, step, unique uint64
	if _, err := fmt.Sscanf(attempt, attemptName, &generation, &step, &unique); err != nil {
		return nil
	}
	return []uint64{generation, step, unique}
}

func (o objects) checksum(ctx context.Context, name string) (string, error) {
	r, err := o.Open(ctx, name)
	if err != nil {
		return "", err
	}
	defer r.Close() //nolint:errcheck // only read
	hash := sha256.New()
	_, err = io.Copy(hash, r)
	return hex.EncodeToString(hash.Sum(nil)), err
}
