package senders

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/sender"
)

const (
	// An entry is named on every node for newFor after it was added, and on a node that applies it until appliedFor
	// after the last write. Senders that have got an ID thus disappear from /health.
	newFor     = time.Hour
	appliedFor = 15 * time.Minute
	// namedMax bounds the entries in the message.
	namedMax = 5
)

// Find describes the senders that are separated and still in use, or returns "".
func (s *Service) Find() string {
	list := s.list()
	inUse := s.inUse(&list.List)
	if len(inUse) == 0 {
		return ""
	}
	var named []string
	for _, e := range inUse[:min(len(inUse), namedMax)] {
		named = append(
			named,
			fmt.Sprintf("%v, whose samples from %v to %v may be mixed", e, e.MixedFrom, e.MixedTo),
		)
	}
	if more := len(inUse) - len(named); more > 0 {
		named = append(named, fmt.Sprintf("and %d more", more))
	}
	message := "senders that shared their series now get further labels: " + strings.Join(named, "; ") + "."
	if slices.ContainsFunc(inUse, func(e sender.Entry) bool { return e.Database == "" }) {
		message += " Give each OpenTelemetry process its own service.instance.id."
	}
	if slices.ContainsFunc(inUse, func(e sender.Entry) bool { return e.Database != "" }) {
		message += " Give the senders of each database a tag of their own."
	}
	if slices.ContainsFunc(inUse, func(e sender.Entry) bool { return list.IsFullFor(e.Within) }) {
		message += " The list is full for some tokens, so further points that would be mixed are rejected: " +
			"remove entries."
	}
	return message + " raftmetrics senders lists them"
}

// inUse returns the entries that Find names, newest first.
func (s *Service) inUse(list *sender.List) (entries []sender.Entry) {
	now, uptime := s.config.Clock.Now(), s.config.Clock.Monotonic()
	s.applied.Lock()
	defer s.applied.Unlock()
	maps.DeleteFunc(s.applied.at, func(_ sender.Identity, at time.Duration) bool { return uptime-at > appliedFor })
	for _, e := range slices.Backward(list.Entries()) {
		_, isApplied := s.applied.at[e.Identity()]
		if isApplied || list.IsFullFor(e.Within) || now.Sub(e.MixedTo.Time()) < newFor {
			entries = append(entries, e)
		}
	}
	return entries
}
