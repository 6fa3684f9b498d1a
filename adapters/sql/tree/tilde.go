package tree

// quantifiedPattern is the parameter of the lambda into which ~ ANY (list) and ~ ALL (list) are parsed.
const quantifiedPattern = "__regex_pattern"

// IsTilde reports whether a call was written as ~, ~*, !~ or !~*. The negations are a NOT around it. A call no longer
// shows that once the statement has been replaced.
func (s *Statement) IsTilde(call *Node) bool {
	if call.FunctionName() != "regexp_matches" {
		return false
	}
	at := call.Offset()
	return BeginsWith(s.sql, at, "~") || BeginsWith(s.sql, at, "!") || isQuantified(call)
}

func isQuantified(call *Node) bool {
	return call.Offset() < 0 && call.Arg(1).ColumnName() == quantifiedPattern
}

// TildeSQL returns PostgreSQL's meaning of a call that IsTilde, for its first two arguments. There a dot also matches
// a newline.
func TildeSQL(call *Node) string {
	if isCaseless := call.Arg(2) != nil; isCaseless {
		return "regexp_matches($1, $2, 'is')"
	}
	return "regexp_matches($1, $2, 's')"
}

// TildePatterns returns the right operands of the operators that IsTilde: single patterns, and the lists of ANY and
// ALL.
func (s *Statement) TildePatterns() (patterns, lists []*Node) {
	s.Root.Walk(func(n *Node) {
		if s.IsTilde(n) && !isQuantified(n) {
			patterns = append(patterns, n.Arg(1))
		}
		if Peek[lambda](n.Arg(1)).Parameters.ColumnName() == quantifiedPattern {
			lists = append(lists, n.Arg(0))
		}
	})
	return patterns, lists
}
