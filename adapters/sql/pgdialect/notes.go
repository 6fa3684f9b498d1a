package pgdialect

import "github.com/raftmetrics/raftmetrics/adapters/sql/tree"

// notes are what one step records at a node for a later one. They end when the statement is parsed again.
type notes struct {
	wholeOperand   bool     // of //, which truncates only integers
	arrayOperand   bool     // it must be an array
	required       bool     // a condition of WHERE, for which NULL and false are the same
	respelled      string   // the SQL that replaces a reference
	countedInstead string   // the SQL of the new argument of count(o.*)
	witnessName    string   // of the witness to join to an item of a FROM clause
	onlyMetrics    []string // those that the SELECT from a table of columns can return
	overload       string   // the signature of an expression, such as round(float)
	macro          string   // the overload that replaces a call
}

func notesOf(n *tree.Node) notes {
	if n != nil {
		if noted, is := n.Note.(*notes); is {
			return *noted
		}
	}
	return notes{}
}

// note returns the notes of a node for a change, which its copies do not see.
func note(n *tree.Node) *notes {
	changed := notesOf(n)
	n.Note = &changed
	return &changed
}
