package backupfile

import (
	"strings"
	"time"
)

// The name of a scheduled backup ends in its time and this suffix.
const (
	timeLayout   = "20060102T150405Z"
	backupSuffix = ".tar"
)

// naming is how the names of one owner's scheduled backups begin.
type naming string

func namingOf(owner string) naming { return naming("raftmetrics-" + owner + "-") }

func (n naming) of(at time.Time) string {
	return string(n) + at.UTC().Format(timeLayout) + backupSuffix
}

// parse returns the time in a name, and whether that is the name of one of the owner's backups.
func (n naming) parse(name string) (at time.Time, own bool) {
	at, err := time.Parse(timeLayout, strings.TrimSuffix(strings.TrimPrefix(name, string(n)), backupSuffix))
	return at, err == nil && name == n.of(at)
}
