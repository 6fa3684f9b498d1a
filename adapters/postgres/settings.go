package postgres

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
	"github.com/raftmetrics/raftmetrics/adapters/format/sqlrows"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

const (
	statementTimeout = "statement_timeout"
	settingBytesMax  = 256
)

// defaultSettings are the settings that a session may change. Only the timeout and the zone have an effect.
var defaultSettings = map[string]string{
	statementTimeout: "0", "application_name": "", "client_min_messages": "notice", "extra_float_digits": "1",
	"idle_in_transaction_session_timeout": "0", "lock_timeout": "0", pgsql.TimeZone: "UTC", "work_mem": "4MB",
	"jit": "off", "random_page_cost": "4", "max_parallel_workers_per_gather": "2", "enable_seqscan": "on",
	"enable_indexscan": "on", "enable_nestloop": "on", "enable_hashjoin": "on", "enable_mergejoin": "on",
}

// equivalents match the values that are accepted for a fixed setting, besides its own.
var equivalents = map[string]*regexp.Regexp{
	"client_encoding": regexp.MustCompile(`(?i)^'?(utf-?8|unicode|sql_ascii)'?$`),
	"datestyle":       regexp.MustCompile(`(?i)^iso\b`),
	"search_path":     regexp.MustCompile(`\bpublic\b`),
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

// allSettings returns the session's own settings and the fixed ones.
func (c *session) allSettings() map[string]string {
	all := maps.Clone(c.settings)
	for _, s := range pgsql.Settings {
		all[s.Name] = s.Value
	}
	return all
}

func (c *session) setting(name string) (pgsql.Setting, error) {
	for known, value := range c.allSettings() {
		if strings.EqualFold(known, name) {
			return pgsql.Setting{Name: known, Value: value}, nil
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
	targets := []map[string]string{c.settings, c.onCommit}
	if len(words) > 0 && words[0] == "local" {
		targets = targets[:1]
	}
	if len(words) > 0 && (words[0] == "session" || words[0] == "local") {
		words = words[1:]
	}
	switch {
	case slices.Equal(words, []string{"authorization", "default"}), slices.Equal(words, []string{"role", "none"}):
		return nil
	case len(words) < 3:
	case words[0] == "transaction", words[0] == "characteristics":
		return checkIsolation(words)
	case words[0] == "time" && words[1] == "zone":
		return c.change(pgsql.TimeZone, strings.Join(words[2:], ""), targets...)
	case words[1] == "to", words[1] == "=":
		return c.change(words[0], strings.Join(words[2:], ""), targets...)
	}
	return failure(featureNotSupported, "this form of SET is not supported; write SET name = value")
}

func (c *session) reset(name string) error {
	switch name {
	case "all":
		c.restore(c.initial)
	case "role", "session authorization":
	default:
		return c.change(name, "default", c.settings, c.onCommit)
	}
	return nil
}

func (c *session) restore(settings map[string]string) {
	c.settings = maps.Clone(settings)
	c.onCommit = maps.Clone(settings)
}

// change checks the value of a setting, and stores it in targets.
func (c *session) change(name, value string, targets ...map[string]string) error {
	s, err := c.setting(name)
	_, mutable := c.settings[s.Name]
	switch same := equivalents[strings.ToLower(name)]; {
	case err != nil:
		return err
	case len(value) > settingBytesMax || !utf8.ValidString(value):
		return failure(invalidParameterValue, "%s must be UTF-8 of at most %d bytes", s.Name, settingBytesMax)
	case !mutable && (value == "default" || strings.EqualFold(value, s.Value)),
		!mutable && same != nil && same.MatchString(value):
		return nil
	case !mutable:
		return failure(featureNotSupported, "%s is always %s", s.Name, s.Value)
	case value == "default":
		value = c.initial[s.Name]
	case s.Name == statementTimeout && !timeoutForm.MatchString(value):
		return failure(invalidParameterValue, "%s is %q; expected milliseconds, or a time such as '10s'", name, value)
	case s.Name == pgsql.TimeZone:
		if value, err = zoneNamed(value); err != nil {
			return err
		}
	}
	for _, settings := range targets {
		settings[s.Name] = strings.Clone(value)
	}
	return nil
}

// startupOption matches a setting in the startup parameter options, such as -c statement_timeout=5s.
var startupOption = regexp.MustCompile(`(?:-c ?|--)(\w+)=(\S*)`)

// applyStartup applies the settings of a startup message. Drivers send some that their users cannot change, so a
// rejected one causes only a warning. An unknown time zone ends the login, because dates would be those of another.
func (c *session) applyStartup(parameters map[string]string) error {
	for _, option := range startupOption.FindAllStringSubmatch(parameters["options"], -1) {
		parameters[option[1]] = option[2]
	}
	for name, value := range parameters {
		if slices.Contains([]string{"user", "database", "options"}, name) {
			continue
		}
		err := c.change(name, value, c.settings)
		if err != nil && strings.EqualFold(name, pgsql.TimeZone) {
			return err
		}
		if err != nil {
			c.warn(err.Error())
		}
	}
	return nil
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
