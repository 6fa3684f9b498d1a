package health

import (
	"fmt"
	"strings"
	"unicode"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// aheadShown bounds the metrics that a message names.
const aheadShown = 3

// SamplesAhead describes metrics with samples after a time that is far ahead of the cluster's, and says how to delete
// them.
func SamplesAhead(names []string, after metric.Timestamp) string {
	if len(names) == 0 {
		return ""
	}
	commands := make([]string, 0, aheadShown)
	for _, name := range names[:min(len(names), aheadShown)] {
		commands = append(commands, "raftmetrics rm --from "+(after+1).String()+" -- "+shellWord(name))
	}
	which, rest := "a metric has", ""
	if len(names) > 1 {
		which = fmt.Sprintf("%d metrics have", len(names))
	}
	if len(names) > aheadShown {
		rest = "; the same for the others"
	}
	return which +
		" samples that are more than a day ahead of the cluster's clocks, and stay the newest until then; " +
		"if these are no forecasts, set the sender's clock right and delete them: " +
		strings.Join(commands, " && ") + rest
}

// shellWord returns text as one word of a shell's command line. What a terminal would not show as it is, is escaped.
func shellWord(text string) string {
	if strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) {
		var b strings.Builder
		for _, c := range []byte(text) {
			if c >= ' ' && c <= '~' && c != '\'' && c != '\\' {
				b.WriteByte(c)
				continue
			}
			fmt.Fprintf(&b, `\x%02x`, c)
		}
		return "$'" + b.String() + "'"
	}
	plain := func(r rune) bool {
		return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("_-.:/", r)
	}
	if text != "" && !strings.ContainsFunc(text, func(r rune) bool { return !plain(r) }) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
