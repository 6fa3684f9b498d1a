package tree

import (
	"errors"
	"fmt"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Statement is a client's statement while it is rewritten. A pass changes Root or a copy of it, and then calls Replace
// or Adopt, after which Root is the tree of SQL again.
type Statement struct {
	*Parser
	Root *Node
	// Changed says that SQL has another meaning than Root, and so must be replaced.
	Changed bool

	// A dialect may set these.
	Numeric string                 // the type of a literal such as 1e3, instead of DOUBLE
	Define  func(root *Node) error // creates what a tree calls, before it replaces the statement

	sql       string
	prefix    string             // of sql, which restores the names of the columns
	positions Positions          // from sql after prefix to the client's text; nil if they are the same
	written   map[Position]*Node // the client's expressions that name columns
}

// SQL returns what DuckDB runs.
func (s *Statement) SQL() string { return s.sql }

// Open parses the client's text.
func (s *Statement) Open(text string) (err error) {
	if s.Root, s.Changed, err = s.parse(text); err != nil {
		return err
	}
	locate(s.Root, text)
	s.sql = s.trimTerminator(text)
	s.recordNames()
	return nil
}

// OpenTranslated is Open for SQL that was made from the client's text.
func (s *Statement) OpenTranslated(text, sql string, positions Positions) (err error) {
	s.sql, s.positions = sql, positions
	if s.Root, s.Changed, err = s.parse(sql); err != nil {
		return s.ClientError(err, "")
	}
	locate(s.Root, sql)
	s.relocate(s.Root)
	s.recordNames()
	s.Changed = s.recordOriginalNames(text) || s.Changed
	return nil
}

// ParseInPlace returns the tree of a variant of SQL that has the same offsets, with the client's positions.
func (s *Statement) ParseInPlace(sql string) (*Node, error) {
	root, err := s.Parse(sql)
	if err == nil {
		locate(root, sql)
		s.relocate(root)
	}
	return root, err
}

// relocate maps the positions in the tree of SQL to the client's text.
func (s *Statement) relocate(root *Node) {
	prefix := length(s.prefix)
	root.Walk(func(n *Node) { n.position = s.positions[n.position-prefix] })
	NameTables(root)
}

// Replace makes a changed tree the statement, for changes that it cannot run without.
func (s *Statement) Replace(changed *Node) error {
	err := s.keepWrittenNames(changed)
	if s.Define != nil {
		err = errors.Join(err, s.Define(changed))
	}
	if err != nil {
		return err
	}
	rendered, err := s.Render(changed)
	if err != nil {
		return fault.Wrap(err, fault.Invalid, CodeInvalid,
			"the statement has syntax that cannot be combined with parameters or translated; write it in another way")
	}
	return s.Adopt(rendered, nil)
}

// Adopt makes a rendering the statement. If there are names, its columns get these. After an error nothing has changed.
func (s *Statement) Adopt(rendered Rendering, names []string) (err error) {
	next := *s
	next.Root, next.Changed = rendered.root, false
	next.sql, next.prefix, next.positions = rendered.SQL, "", rendered.positions
	if names == nil {
		next.relocate(next.Root)
	} else {
		items := make([]string, len(names))
		for i, name := range names {
			items[i] = fmt.Sprintf("#%d AS %s", i+1, QuoteName(name))
		}
		next.prefix = "SELECT " + strings.Join(items, ", ") + " FROM ("
		next.sql = next.prefix + rendered.SQL + ")"
		if next.Root, err = next.ParseInPlace(next.sql); err != nil {
			return err
		}
	}
	*s = next
	return nil
}

// Supersede makes DuckDB run SQL that has nothing of the client's text. No rewrite may follow.
func (s *Statement) Supersede(sql string) { s.sql, s.positions = sql, Positions{} }

// ClientError maps the position of an error in SQL, which was prefixed with before, to the client's text.
func (s *Statement) ClientError(err error, before string) error {
	e, is := errors.AsType[*fault.Error](err)
	if !is || Position(PositionOf(e)) <= length(before) {
		return err
	}
	position := Position(PositionOf(e)) - length(before+s.prefix)
	if s.positions != nil {
		position = s.positions[position]
	}
	return At(fault.New(e.Kind(), e.Code(), e.Message()), position)
}
