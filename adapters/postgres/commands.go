package postgres

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
)

// split returns the statements of a message, or an empty one if there are none.
func split(sql string) iter.Seq[*prepared] {
	return func(yield func(*prepared) bool) {
		s, some := &prepared{}, false
		for token := range pgsql.Tokens(sql) {
			switch {
			case !token.Is(";"):
				s.text = sql[s.start:token.End()]
				if s.keyword == "" {
					s.keyword = strings.ToLower(token.Text)
				}
				some = true
			case s.keyword != "" && !yield(s):
				return
			default:
				s = &prepared{start: token.End()}
			}
		}
		if s.keyword != "" || !some {
			yield(s)
		}
	}
}

// wordsMax exceeds the length of all commands.
const wordsMax = 64

// words returns the values of the tokens that follow the keyword of a command.
func (s *prepared) words() (words []string) {
	for token := range pgsql.Tokens(s.text) {
		words = append(words, token.Value())
		if len(words) == wordsMax {
			break
		}
	}
	return words[1:]
}

// The first keywords of statements that do not go to the sandbox. It rejects all others but SELECT itself.
var (
	sessionKeywords = strings.Fields("begin start commit end rollback abort savepoint release set reset discard " +
		"deallocate close unlisten")
	writeKeywords = strings.Fields("insert update delete merge truncate create alter drop grant revoke comment " +
		"vacuum analyze reindex cluster refresh")
	unsupportedKeywords = strings.Fields("copy declare fetch move prepare execute listen notify lock call do")
)

func (s *prepared) returnsRows() bool {
	return s.keyword != "" && !slices.Contains(sessionKeywords, s.keyword)
}

// checkSupported rejects statements by their first keyword, for a more precise error than the sandbox has.
func (s *prepared) checkSupported() error {
	switch name := strings.ToUpper(s.keyword); {
	case slices.Contains(writeKeywords, s.keyword):
		return failure(readOnlyTransaction, "cannot execute %s: this port is read-only; write over HTTP", name)
	case slices.Contains(unsupportedKeywords, s.keyword):
		return failure(featureNotSupported, "%s is not supported; send a SELECT", name)
	}
	return nil
}

// command runs a statement that begins with one of sessionKeywords, and returns its command tag.
func (c *session) command(s *prepared) (tag string, err error) {
	words := s.words()
	switch s.keyword {
	case "begin", "start":
		if err := checkIsolation(words); err != nil {
			return "", err
		}
		if c.transaction == noTransaction {
			c.onRollback = maps.Clone(c.onCommit)
		}
		c.transaction = inTransaction
		return "BEGIN", nil
	case "commit", "end":
		c.endTransaction(words, c.onCommit)
		return "COMMIT", nil
	case "rollback", "abort":
		if !slices.Contains(words, "to") { // a savepoint
			c.endTransaction(words, c.onRollback)
		}
		return "ROLLBACK", nil
	case "set":
		err = c.set(words)
	case "reset":
		err = c.reset(settingName(words))
	case "discard":
		if slices.Contains(words, "all") {
			c.restore(c.initial)
			c.closePortals()
			return "DISCARD ALL", c.deallocate("all")
		}
	case "close":
		if !slices.Equal(words, []string{"all"}) {
			return "", failure(featureNotSupported, "SQL cursors are not supported; use a fetch size")
		}
		c.closePortals()
		return "CLOSE CURSOR ALL", nil
	case "deallocate":
		name := strings.TrimPrefix(strings.Join(words, " "), "prepare ")
		if name == "all" {
			return "DEALLOCATE ALL", c.deallocate(name)
		}
		err = c.deallocate(name)
	}
	return strings.ToUpper(s.keyword), err
}

func checkIsolation(words []string) error {
	if slices.Contains(words, "repeatable") || slices.Contains(words, "serializable") {
		return failure(featureNotSupported, "transactions have no snapshot; use READ COMMITTED")
	}
	return nil
}

func (c *session) endTransaction(words []string, settings map[string]string) {
	if c.transaction == inTransaction {
		c.restore(settings)
		c.onRollback = maps.Clone(settings)
	}
	c.closePortals()
	if !slices.Contains(words, "chain") || slices.Contains(words, "no") {
		c.transaction = noTransaction
	}
}

func (c *session) deallocate(name string) error {
	switch {
	case name == "all":
		for name := range c.statements {
			c.closeStatement(name)
		}
	case c.statements[name] == nil:
		return noStatement(name)
	default:
		c.closeStatement(name)
	}
	return nil
}
