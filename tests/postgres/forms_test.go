package postgres

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// testCase is a line of the corpus. In sql, « and » may enclose expressions over the first metric.
type testCase struct {
	commands, sql string
	parameters    [][]byte
}

var caseParts = regexp.MustCompile(
	`^((?i:(?:SET|RESET|BEGIN|COMMIT|ROLLBACK|CLOSE|UNLISTEN|DISCARD)[^;]*; *)*)` +
		`(.*?)(?i:; *COMMIT)?;?(?: -- \$ (.*))?$`)

func parseCase(line string) testCase {
	parts := caseParts.FindStringSubmatch(line)
	c := testCase{commands: parts[1], sql: parts[2]}
	if parts[3] != "" {
		for value := range strings.SplitSeq(parts[3], " | ") {
			c.parameters = append(c.parameters, []byte(value))
		}
	}
	return c
}

var (
	markedExpression = regexp.MustCompile(`«.*?»`)
	// usualExpression finds what to move in a statement without marks.
	usualExpression = regexp.MustCompile(`(?i)\b(?:(?:time|value|units)::\w+(?:\([\d, ]+\))?|` +
		`time AT TIME ZONE '[^']*'|` +
		`(?:date_trunc|extract|to_char|split_part|upper|lower|left|length|abs|floor|coalesce)\([^()]*\))`)
	// metricReference takes a word in lower case for an alias.
	metricReference = regexp.MustCompile(`\b((?i:FROM|JOIN)) (sales|usage|rates)\b(?: (?:AS )?([a-z]\w?)\b)?`)
	leadingWith     = regexp.MustCompile(`(?i)^WITH( RECURSIVE)? `)
	withoutMarks    = strings.NewReplacer("«", "", "»", "")
)

// forms returns the statement as it is, without pushdown, and with expressions moved into a subquery and into WITH.
func (c testCase) forms() []string {
	plain := withoutMarks.Replace(c.sql)
	metric := metricReference.FindStringSubmatch(plain)
	if metric == nil {
		return []string{plain}
	}
	expressions, items := usualExpression, []string{"*"}
	if plain != c.sql {
		expressions = markedExpression
	}
	outer := expressions.ReplaceAllStringFunc(c.sql, func(expression string) string {
		if !slices.Contains(items, expression) {
			items = append(items, expression)
		}
		return fmt.Sprint("e", slices.Index(items, expression))
	})
	for i := 1; i < len(items); i++ {
		items[i] = fmt.Sprint(withoutMarks.Replace(items[i]), " AS e", i)
	}
	inner := "(SELECT " + strings.Join(items, ", ") + " FROM " + metric[2] + ")"
	with := strings.Replace(outer, metric[0], readFrom(metric, "moved"), 1)
	if start := leadingWith.FindString(with); start != "" {
		with = start + "moved AS " + inner + ", " + with[len(start):]
	} else {
		with = "WITH moved AS " + inner + " " + with
	}
	unpushed := metricReference.ReplaceAllStringFunc(plain, func(text string) string {
		reference := metricReference.FindStringSubmatch(text)
		return readFrom(reference, "(SELECT * FROM "+reference[2]+" LIMIT 1000000000)") // nothing passes a LIMIT
	})
	return []string{plain, unpushed, strings.Replace(outer, metric[0], readFrom(metric, inner), 1), with}
}

// readFrom returns a match of metricReference with another source under the same name.
func readFrom(reference []string, source string) string {
	return reference[1] + " " + source + " AS " + cmp.Or(reference[3], reference[2])
}
