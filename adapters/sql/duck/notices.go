package duck

import (
	"cmp"
	"fmt"
	"slices"
)

// notices are what the passes have to tell the client.
type notices struct {
	warnings []string
	misread  string // see reject
}

// Warnings become HTTP headers, for which proxies have small buffers.
const (
	warningsMax          = 5
	warningCharactersMax = 400
)

// warn tells the client what to know about a result that is right. A wrong one is rejected instead.
func (n *notices) warn(warning string) {
	warning = fmt.Sprintf("%.*s", warningCharactersMax, warning)
	if len(n.warnings) < warningsMax && !slices.Contains(n.warnings, warning) {
		n.warnings = append(n.warnings, warning)
	}
}

// reject notes why the result would not be what the statement means. It is reported by rejection.
func (n *notices) reject(message string) { n.misread = cmp.Or(n.misread, message) }
