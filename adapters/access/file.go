package access

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	// TokenBytesMin is the minimum length of a token.
	TokenBytesMin = 8
	// TokenBytesMax is the maximum length of a token.
	TokenBytesMax = 4096

	nameBytesMax = 64
	// digestPrefix marks a token that is listed by its digest.
	digestPrefix = "sha256:"
)

// lineFormat and limitFormat follow "expected" in parse errors.
const (
	lineFormat = `name scope[,scope] token, with the scopes read, write, alerts, silence and admin; read and ` +
		`write may have a pattern, such as read{team="a"}`
	limitFormat = "until=YYYY-MM-DD, requests-at-once=20 or samples-per-second=10000, each once"
)

// IsToken reports whether text can be a token: 8 to 4096 printable ASCII characters without spaces.
func IsToken(text string) bool {
	for i := range len(text) {
		if text[i] <= ' ' || text[i] > '~' {
			return false
		}
	}
	return len(text) >= TokenBytesMin && len(text) <= TokenBytesMax
}

// parse parses a token file. Errors name the line and never contain a token.
func parse(text []byte) (callers, error) {
	list, inside := callers{}, callers{}
	err := eachLine(text, func(c Caller, token string, d digest) error {
		if other, twice := list[d]; twice {
			return fmt.Errorf("has the same token as %s; expected another one", other.name)
		}
		list[d] = c
		if bare := withoutQuotes(token); IsToken(bare) {
			c.public = IsPublic(bare)
			inside[sha256.Sum256([]byte(bare))] = c
		}
		return nil
	})
	for d, c := range inside {
		if _, taken := list[d]; !taken {
			list[d] = c
		}
	}
	return list, err
}

// withoutQuotes returns the content of a quoted token, or "" if it is not quoted. Users who quote a token usually mean
// the content, but the quotes have always been part of the token, so both forms are accepted.
func withoutQuotes(token string) string {
	if n := len(token); n > 1 && token[0] == token[n-1] && (token[0] == '"' || token[0] == '\'') {
		return token[1 : n-1]
	}
	return ""
}

// eachLine calls use for each token of the file. token is empty if the line has only its digest.
func eachLine(text []byte, use func(c Caller, token string, d digest) error) error {
	number := 0
	for line := range strings.Lines(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(text))) {
		number++
		rest := strings.TrimSpace(line)
		if rest == "" || strings.HasPrefix(rest, "#") {
			continue
		}
		c, token, d, err := parseLine(rest)
		if err == nil {
			c.line = number
			c.key = keyOf(rest)
			err = use(c, token, d)
		}
		if err != nil {
			return fault.Newf(fault.Invalid, "invalid_tokens", "line %d %v", number, err)
		}
	}
	return nil
}

// parseLine parses one line: name, scopes, token and limits.
func parseLine(line string) (c Caller, token string, d digest, err error) {
	end := wordEnd(line, false)
	name, rest := line[:end], strings.TrimSpace(line[end:])
	end = wordEnd(rest, true)
	scopes, words := rest[:end], strings.Fields(rest[end:])
	if len(words) == 0 && strings.Contains(scopes, "{") {
		return c, "", d, fmt.Errorf("has a pattern without its end, or no token; expected %s", lineFormat)
	}
	if len(words) == 0 {
		return c, "", d, fmt.Errorf("has %d words; expected %s", len(strings.Fields(name+" "+scopes)), lineFormat)
	}
	c.name = name
	if len(c.name) > nameBytesMax {
		return c, "", d, fmt.Errorf("has a name of %d bytes; expected at most %d", len(c.name), nameBytesMax)
	}
	if err := parseScopes(&c, scopes); err != nil {
		return c, "", d, err
	}
	if err := parseLimits(&c, words[1:]); err != nil {
		return c, "", d, err
	}
	if hexadecimal, ok := strings.CutPrefix(words[0], digestPrefix); ok {
		sum, err := hex.DecodeString(hexadecimal)
		if err != nil || len(sum) != len(d) {
			return c, "", d, fmt.Errorf("has a wrong digest; expected %s and 64 hexadecimal digits", digestPrefix)
		}
		return c, "", digest(sum), nil
	}
	if !IsToken(words[0]) {
		return c, "", d, fmt.Errorf("has a token that cannot be used; expected %d to %d printable ASCII characters",
			TokenBytesMin, TokenBytesMax)
	}
	c.public = IsPublic(words[0])
	return c, words[0], sha256.Sum256([]byte(words[0])), nil
}

// wordEnd returns where the first word of text ends. A word with patterns may have spaces between its braces.
func wordEnd(text string, patterns bool) int { return endOf(text, patterns, unicode.IsSpace) }

// endOf returns the index of the first rune for which ends is true, or len(text). If patterns is set, runes between
// braces are skipped.
func endOf(text string, patterns bool, ends func(rune) bool) int {
	braces, quote, escaped := false, rune(0), false
	for i, c := range text {
		switch {
		case escaped:
			escaped = false
		case quote != 0 && c == '\\' && quote != '`':
			escaped = true
		case quote != 0:
			if c == quote {
				quote = 0
			}
		case braces && strings.ContainsRune("\"'`", c):
			quote = c
		case patterns && c == '{', braces && c == '}':
			braces = c == '{'
		case !braces && ends(c):
			return i
		}
	}
	return len(text)
}

var errSilenceWithPattern = errors.New(
	"has a pattern and silence, which can mute the alerts of all series; expected one of the two")

// parseScopes parses scopes such as read,write{team="a"}. A pattern applies to all preceding scopes that have none.
func parseScopes(c *Caller, text string) error {
	var open []Scope // waiting for a pattern
	for more := true; more; {
		end := endOf(text, true, func(c rune) bool { return c == ',' })
		one := text[:end]
		more = end < len(text)
		if more {
			text = text[end+1:]
		}
		name, pattern, limited := strings.Cut(one, "{")
		s := Scope(slices.Index(scopeNames[:], name))
		if s <= Known || s > Admin {
			return fmt.Errorf("has an unknown scope; expected %s", lineFormat)
		}
		if c.scopes[s] && (limited || !c.part(s).IsAll()) {
			return fmt.Errorf(`has the scope %s twice; expected one pattern for it, such as %s{team=~"a|b"}`, s, s)
		}
		c.scopes[s] = true
		open = append(open, s)
		if !limited {
			continue
		}
		part, err := promql.PartOf("{" + pattern)
		if err != nil {
			return fmt.Errorf(`has a wrong pattern: %w; expected one such as %s{team="a"} or %s{__name__=~"app_.*"}`,
				err, s, s)
		}
		if s == Alerts && !slices.Contains(open, Read) {
			return errors.New(`has a pattern for alerts alone; expected one for read, such as read,alerts{team="a"}`)
		}
		for _, s := range open {
			switch s {
			case Read:
				c.permission.Reads = part
			case Write:
				c.permission.Writes = part
			case Alerts: // follows the pattern of read
			case Silence:
				return errSilenceWithPattern
			default:
				return errors.New("has a pattern for admin, which allows everything; expected one for read or write")
			}
		}
		open = nil
	}
	if !c.permission.Reads.IsAll() && !c.scopes[Alerts] {
		c.permission.Reads = c.permission.Reads.WithoutAlerts()
	}
	return checkScopes(c)
}

// checkScopes rejects scopes that do not go together.
func checkScopes(c *Caller) error {
	if c.scopes[Alerts] && !c.May(Read) {
		return errors.New(`has alerts without read; expected both, such as read,alerts{team="a"}`)
	}
	if c.scopes[Silence] && !c.IsUnrestricted() {
		return errSilenceWithPattern
	}
	if c.scopes[Admin] && !c.IsUnrestricted() {
		return errors.New("has a pattern and admin, which allows everything; expected one of the two")
	}
	return nil
}

// parseLimits parses the words after the token.
func parseLimits(c *Caller, words []string) error {
	for _, word := range words {
		name, value, _ := strings.Cut(word, "=")
		number, err := strconv.ParseInt(value, 10, 32)
		counts := err == nil && number > 0
		switch {
		case name == "until" && c.until.IsZero():
			if c.until, err = parseUntil(value); err != nil {
				return fmt.Errorf("ends at a wrong time: %w", err)
			}
		case name == "requests-at-once" && counts && c.requestsMax == 0:
			c.requestsMax = number
		case name == "samples-per-second" && counts && c.samplesMax == 0:
			c.samplesMax = number
		default: // do not quote the word: it may be a token
			return errors.New("has a word after the token that is unknown or has an invalid value; expected " +
				limitFormat)
		}
	}
	return nil
}

// parseUntil parses the expiry of a token. A date without a time means the end of that day.
func parseUntil(text string) (time.Time, error) {
	now := time.Now()
	at, err := calendar.ParseTime("until", text, now, true)
	if err != nil {
		return time.Time{}, err
	}
	if later, err := calendar.ParseTime("until", text, now.Add(time.Hour), true); err != nil || later != at {
		return time.Time{}, fault.Field("until", "is "+strconv.Quote(text)+", which depends on when the file is read",
			"a day as YYYY-MM-DD")
	}
	return at.Time(), nil
}

// PlaintextToken returns the least privileged plaintext token in a token file that allows scope, or "" if there is
// none.
func PlaintextToken(text []byte, scope string) (found string) {
	s, least := Scope(slices.Index(scopeNames[:], scope)), 0
	if s <= Known || s > Admin {
		return ""
	}
	now := time.Now()
	_ = eachLine(text, func(c Caller, token string, _ digest) error { // an invalid line ends the search
		if allowed := c.weight(); token != "" && c.May(s) && c.IsUnrestricted() && !c.isExpired(now) &&
			(found == "" || allowed < least) {
			found, least = token, allowed
		}
		return nil
	})
	return found
}

// weight ranks callers by privilege.
func (c Caller) weight() (sum int) {
	for s, has := range c.scopes {
		if has {
			sum += 1 << s
		}
	}
	return sum
}
