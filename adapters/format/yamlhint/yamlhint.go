// Package yamlhint names the causes of YAML errors that are hard to see in an editor: tabs, no-break spaces and the
// fences of Markdown. They come with text that is copied from web pages and chats, and parsers only report the effect.
// It also finds what parsers accept without the intended effect: further documents, and variables in secrets.
package yamlhint

import (
	"fmt"
	"iter"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
)

// oddSpace matches white space that YAML treats as text.
const oddSpace = `([^\P{Zs} ]|\x{200B})`

var (
	// misplacedSpace matches an odd space where it is not part of a sentence: next to an indicator, a space or an end
	// of the line.
	misplacedSpace = regexp.MustCompile(`(?:^|[\s:,\[{-])` + oddSpace + `|` + oddSpace + `(?:$|[\s#\]}])`)
	// prose matches quoted strings and comments.
	prose       = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|'[^']*'|(?:^|\s)#.*`)
	blockHeader = regexp.MustCompile(`[:-] +[|>][0-9+-]* *$`)
	indentTab   = regexp.MustCompile(`^[ -]*\t`)
	lineEnd     = strings.NewReplacer("\r\n", "\n", "\r", "\n")
	// tokenError matches what parsers report at a tab or a fence.
	tokenError = regexp.MustCompile(`(?:line (\d+): )?found (?:character that cannot start any token|a tab character)`)
)

// Add returns the error of parsing content with its likely cause appended, if there is one.
func Add(err error, content []byte) error {
	if err == nil {
		return nil
	}
	hint := invalidToken(err.Error(), content)
	if hint == "" {
		hint = Spaces(content)
	}
	if hint == "" {
		return err
	}
	return fmt.Errorf("%w; %s", err, hint)
}

// invalidToken describes the tab or fence at which a parser stopped with this message, or returns "".
func invalidToken(message string, content []byte) string {
	match := tokenError.FindStringSubmatch(message)
	if match == nil {
		return ""
	}
	first, _ := strconv.Atoi(match[1]) // Parsers name this line or an earlier one, and omit line 1.
	for i, line := range lines(content) {
		switch number := i + 1; {
		case number < first:
		case indentTab.MatchString(line):
			return fmt.Sprintf("line %d is indented with a tab, and YAML needs spaces", number)
		case strings.HasPrefix(strings.TrimSpace(line), "```"):
			return fmt.Sprintf("line %d is a Markdown code fence, which is not part of YAML", number)
		}
	}
	return ""
}

// Spaces describes the first Unicode space that stands where a plain one is meant, or returns "". A file with such
// spaces is often valid YAML with other fields than it seems to have.
func Spaces(content []byte) string {
	if utf8.RuneCount(content) == len(content) {
		return ""
	}
	block := -1 // the indentation of the line that began the current block scalar
	for i, line := range lines(content) {
		indent := len(line) - len(strings.TrimLeft(line, " "))
		if block >= 0 && (indent > block || indent == len(line)) {
			continue
		}
		line = prose.ReplaceAllStringFunc(line, func(text string) string {
			if text[0] == '"' || text[0] == '\'' {
				return `""`
			}
			return ""
		})
		if match := misplacedSpace.FindStringSubmatch(line); match != nil {
			space, _ := utf8.DecodeRuneInString(match[1] + match[2])
			return fmt.Sprintf("line %d has %s (%U) in place of a plain space", i+1, nameOf(space), space)
		}
		block = -1
		if blockHeader.MatchString(line) {
			block = indent
		}
	}
	return ""
}

// lines yields the lines that are not empty, with their indexes.
func lines(content []byte) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		i := 0
		for line := range strings.SplitSeq(lineEnd.Replace(string(content)), "\n") {
			if line != "" && !yield(i, line) {
				return
			}
			i++
		}
	}
}

func nameOf(space rune) string {
	if strings.ContainsRune("\u00a0\u2007\u202f", space) {
		return "a no-break space"
	}
	return "a Unicode space"
}
