package scrape

import (
	"hash/fnv"
	"io"
	"time"
)

// hashOf returns a hash of a target that is the same on all nodes. It decides who scrapes the target, and when.
func hashOf(job, labels, url string) uint64 {
	h := fnv.New64a()
	for _, text := range []string{job, labels, url} {
		_, _ = io.WriteString(h, text+"\x00") // never fails
	}
	sum := h.Sum64() // whose lowest bits depend on few characters
	sum = (sum ^ sum>>33) * 0xff51afd7ed558ccd
	return sum ^ sum>>33
}

// slotsMin is the least number of times in an interval over which targets are spread.
const slotsMin = 10

// gridOf returns the milliseconds between the times at which targets with an interval are due: a second, or a part of it. To wake
// the process and write to the disk costs more than a scrape, so targets share their times.
func gridOf(interval int64) int64 {
	grid := time.Second.Milliseconds()
	for grid > 1 && grid*slotsMin > interval {
		grid /= 2
	}
	return grid
}

// slotAt returns the newest time until now at which a target is due. These times are one interval apart, in whole milliseconds,
// and depend on the target only, so that another node goes on with the same ones.
func slotAt(hash uint64, interval time.Duration, now time.Time) time.Time {
	step := max(interval.Milliseconds(), 1)
	offset := int64(hash >> 8 % uint64(step))
	offset -= offset % gridOf(step)
	since := now.UnixMilli() - offset
	return time.UnixMilli(since - (since%step+step)%step + offset)
}
