package postgres

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
	"github.com/raftmetrics/raftmetrics/adapters/format/sqlrows"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

const (
	statementTimeout = "statement_timeout"
	settingBytesMax  = 256
)

// defaultSettings are the settings that a session may change. Only statementTimeout has an effect.
var defaultSettings = map[string]string{
	statementTimeout: "0", "application_name": "", "client_min_messages": "notice", "extra_float_digits": "1",
	"idle_in_transaction_session_timeout": "0", "lock_timeout": "0",
}

// equivalents match the values that are accepted for a fixed setting, besides its own.
var equivalents = map[string]*regexp.Regexp{
	"client_encoding": regexp.MustCompile(`(?i)^'?(utf-?8|unicode|sql_ascii)'?$`),
	"datestyle":       regexp.MustCompile(`(?i)^iso\b`),
	"search_path":     regexp.MustCompile(`\bpublic\b`),
	"timezone":        regexp.MustCompile(`(?i)^(etc/)?(utc|gmt|local|[+-]?0[0:]*)$`),
}

// settingName returns the setting that the words after SHOW or RESET name.
func settingName(words []string) string {
	switch name := strings.ToLower(strings.Join(words, " ")); name {
	case "time zone":
		return "timezone"
	case "transaction isolation level":
		return "transaction_isolation"
	default:
		return name
	}
}

func (c *session) setting(name string) (pgsql.Setting, error) {
	if value, known := c.settings[name]; known {
		return pgsql.Setting{Name: name, Value: value}, nil
	}
	for _, s := range pgsql.Settings {
		if strings.EqualFold(s.Name, name) {
			return s, nil
		}
	}
	return pgsql.Setting{}, failure(undefinedObject, "unrecognized configuration parameter %.100q", name)
}

func (c *session) show(name string, format statement.Format, to sqlrows.Receiver) error {
	s, err := c.setting(name)
	if err != nil {
		return err
	}
	err = to.Describe(statement.Description{Columns: []statement.Column{{Name: s.Name, Type: statement.Text}}})
	if err != nil || format == statement.Schema {
		return err
	}
	return to.Row([]sqlrows.Value{[]byte(s.Value)})
}

// set runs SET.
func (c *session) set(words []string) error {
	if len(words) > 1 && words[0] == "local" && words[1] == statementTimeout {
		return failure(featureNotSupported, "SET LOCAL is not supported for statement_timeout; use SET")
	}
	if len(words) > 0 && (words[0] == "session" || words[0] == "local") {
		words = words[1:]
	}
	switch {
	case len(words) < 3:
	case words[0] == "transaction", words[0] == "characteristics":
		return checkIsolation(words)
	case words[0] == "time" && words[1] == "zone":
		return c.change("timezone", strings.Join(words[2:], ""))
	case words[1] == "to", words[1] == "=":
		return c.change(words[0], strings.Join(words[2:], ""))
	}
	return failure(featureNotSupported, "this form of SET is not supported; write SET name = value")
}

func (c *session) reset(name string) error {
	if name == "all" {
		c.settings = maps.Clone(c.initial)
		return nil
	}
	return c.change(name, "default")
}

func (c *session) change(name, value string) error {
	name = strings.Clone(strings.ToLower(name))
	s, err := c.setting(name)
	_, mutable := c.settings[name]
	switch {
	case err != nil:
		return err
	case value == "default":
		if mutable {
			c.settings[name] = c.initial[name]
		}
	case len(value) > settingBytesMax:
		return failure(invalidParameterValue, "%s has more than %d bytes", name, settingBytesMax)
	case name == statementTimeout && !timeoutForm.MatchString(value):
		return failure(invalidParameterValue, "%s is %q; expected milliseconds, or a time such as '10s'", name, value)
	case mutable:
		c.settings[name] = strings.Clone(value)
	case strings.EqualFold(value, s.Value), equivalents[name] != nil && equivalents[name].MatchString(value):
	case name == "timezone":
		return failure(featureNotSupported,
			"the session's time zone is always UTC; for local times write time AT TIME ZONE '%s'", value)
	default:
		return failure(featureNotSupported, "%s is always %s", s.Name, s.Value)
	}
	return nil
}

// startupOption matches a setting in the startup parameter options, such as -c statement_timeout=5s.
var startupOption = regexp.MustCompile(`(?:-c ?|--)(\w+)=(\S*)`)

// applyStartup applies the settings of a startup message. Drivers send some that their users cannot change, such as
// Java's time zone, so a rejected one causes only a warning.
func (c *session) applyStartup(parameters map[string]string) {
	for _, option := range startupOption.FindAllStringSubmatch(parameters["options"], -1) {
		parameters[option[1]] = option[2]
	}
	for name, value := range parameters {
		if slices.Contains([]string{"user", "database", "options"}, name) {
			continue
		}
		if err := c.change(name, value); err != nil {
			c.warn(err.Error())
		}
	}
}

var (
	timeoutForm  = regexp.MustCompile(`^(\d{1,10}) ?(ms|s|min|h|)$`)
	timeoutUnits = map[string]time.Duration{
		"": time.Millisecond, "ms": time.Millisecond, "s": time.Second, "min": time.Minute, "h": time.Hour,
	}
)

// timeout returns the time that a statement may take. A session can only shorten it.
func (c *session) timeout() time.Duration {
	most := c.server.config.QueryTimeout
	parts := timeoutForm.FindStringSubmatch(c.settings[statementTimeout])
	count, _ := strconv.ParseInt(parts[1], 10, 64) // timeoutForm has checked it
	unit := timeoutUnits[parts[2]]
	if count == 0 || count > int64(most/unit) {
		return most
	}
	return time.Duration(count) * unit
}
