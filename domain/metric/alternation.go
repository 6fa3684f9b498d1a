package metric

import (
	"strings"
	"unicode/utf8"
)

// operatorBytes have a meaning in a pattern, besides the bar and the backslash.
const operatorBytes = `.+*?()[]{}^$`

// alternatives returns the literals of a pattern such as (web-1|web-2\.lan), which is how dashboards write the values
// of a variable. ok is false for any more complex pattern.
func alternatives(pattern string) (literals []string, ok bool) {
	if strings.HasPrefix(pattern, "(") && strings.HasSuffix(pattern, ")") {
		pattern = strings.TrimPrefix(pattern[1:len(pattern)-1], "?:")
	}
	if !utf8.ValidString(pattern) {
		return nil, false
	}
	text := make([]byte, 0, len(pattern))
	for i := 0; i < len(pattern); i++ {
		switch c := pattern[i]; {
		case c == '|':
			literals, text = append(literals, string(text)), text[:0]
		case c == '\\':
			i++
			if i == len(pattern) || !isLiteral(pattern[i]) { // \d, \pL and the like
				return nil, false
			}
			text = append(text, pattern[i])
		case strings.IndexByte(operatorBytes, c) >= 0:
			return nil, false
		default:
			text = append(text, c)
		}
	}
	return append(literals, string(text)), true
}

// isLiteral reports whether c stands for itself after a backslash.
func isLiteral(c byte) bool {
	return c < utf8.RuneSelf && (c < '0' || c > '9') && (c|0x20 < 'a' || c|0x20 > 'z')
}
