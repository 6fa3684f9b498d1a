package monitoring

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// sentLabelsPrefix begins the keys of ownership.Status.Settings that have the external labels of a destination. Each
// line of their values is the digest of a label's value, a space, and its quoted name.
const sentLabelsPrefix = "external_labels of "

// SentLabelSettings returns the settings by which nodes compare the external labels of each destination.
func SentLabelSettings(byDestination map[string]map[string]string) map[string]string {
	settings := map[string]string{}
	for destination, labels := range byDestination {
		var lines strings.Builder
		for _, name := range slices.Sorted(maps.Keys(labels)) {
			fmt.Fprintf(&lines, "%s %q\n", Digest(labels[name]), name)
		}
		settings[sentLabelsPrefix+destination] = lines.String()
	}
	return settings
}

// SentLabelsDiffer finds the external labels in which the nodes that send to one destination differ.
func (i *Inspector) SentLabelsDiffer() string {
	type label struct{ destination, line string }
	senders := map[string]int{}
	sendersWith := map[label]int{}
	for _, settings := range i.settings() {
		for key, lines := range settings {
			if destination, found := strings.CutPrefix(key, sentLabelsPrefix); found {
				senders[destination]++
				for line := range strings.Lines(lines) {
					sendersWith[label{destination, line}]++
				}
			}
		}
	}
	names := map[string]bool{}
	for l, count := range sendersWith {
		if count < senders[l.destination] {
			_, name, _ := strings.Cut(l.line, " ")
			names[strings.TrimSpace(name)] = true
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "the nodes send different values of " + strings.Join(slices.Sorted(maps.Keys(names)), ", ") +
		" by remote_write; each sends only a part of the series, so the receiver drops or splits them. " +
		"Under external_labels in prometheus.yml, set one fixed value for all nodes, or remove the label"
}
