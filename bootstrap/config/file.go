package config

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/raftmetrics/raftmetrics/adapters/datadir"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// decodeText applies and removes a byte order mark. Other bytes stay, since a comment may be in any encoding.
func decodeText(content []byte) ([]byte, error) {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), content)
	return text, err
}

// readConfigFile adds the options in the file to merged. quoted has the raw form of the values with quotes or a
// trailing comment.
func readConfigFile(path string, merged map[string]string) (quoted map[string]secret, err error) {
	content, err := os.ReadFile(path)
	if err == nil {
		content, err = decodeText(content)
	}
	if err != nil {
		return nil, fault.Field(FileOption, "can't be read ("+err.Error()+")", "a readable file")
	}
	known := map[string]bool{}
	for _, o := range Options() {
		known[o.Name] = o.Name != FileOption
	}
	quoted = map[string]secret{}
	number := 0
	for line := range strings.Lines(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(content))) {
		number++
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		at := fmt.Sprintf("%s:%d", path, number)
		name, value, ok := strings.Cut(line, "=")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		switch {
		case !ok:
			return nil, fault.Field(at, "is not an assignment", "NAME=value")
		case !known[name]:
			return nil, fault.Field(at, "names the unknown option "+strconv.Quote(name),
				"an option that raftmetrics serve --help lists")
		}
		if _, twice := merged[name]; twice {
			return nil, fault.Field(at, "sets "+name+" again", "each option once")
		}
		inner := unquote(uncommented(value))
		if inner == "" {
			continue
		}
		merged[name] = inner
		if inner != value {
			quoted[name] = secret(value)
		}
	}
	return quoted, nil
}

var (
	doubleQuoted = regexp.MustCompile(`^"((?:[^"\\]|\\.)*)"$`)
	singleQuoted = regexp.MustCompile(`^'([^']*)'$`)
	// beforeComment matches a value with a trailing comment: a quoted one, or one that does not begin with a quote.
	beforeComment = regexp.MustCompile(`^("(?:[^"\\]|\\.)*"|'[^']*'|[^"'\s]\S*(?:\s+[^#\s]\S*)*)\s+#`)
	escaped       = regexp.MustCompile("\\\\([\"\\\\$`])")
)

// uncommented returns the value without a comment after it, as a shell reads it.
func uncommented(value string) string {
	if text := beforeComment.FindStringSubmatch(value); text != nil {
		return text[1]
	}
	return value
}

// unquote returns the value without the quotes around it, as a shell and systemd's EnvironmentFile read it. Quotes
// around only a part belong to the value.
func unquote(value string) string {
	if quoted := doubleQuoted.FindStringSubmatch(value); quoted != nil {
		return escaped.ReplaceAllString(quoted[1], "$1")
	}
	if quoted := singleQuoted.FindStringSubmatch(value); quoted != nil {
		return quoted[1]
	}
	return value
}

// findQuotedData keeps data of release 03c388b reachable, which took quotes and comments in CONFIG_FILE as part of the
// value. It sets DATA_DIR to the directory with that raw name if only that one has data.
func findQuotedData(c *Config) {
	quoted := string(c.quoted["DATA_DIR"])
	if quoted == "" {
		return
	}
	if used, err := datadir.Used(c.DataDir); used || err != nil {
		return
	}
	if used, err := datadir.Used(quoted); used && err == nil {
		c.DataDir = quoted
	}
}
