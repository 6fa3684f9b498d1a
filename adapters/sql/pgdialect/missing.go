package pgdialect

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// rejectedCall finds the argument types in DuckDB's errors about a call.
var rejectedCall = regexp.MustCompile(`^(?:No function matches|Could not choose).*? ['"](\S+?)\((.*?)\)['"]`)

// SupplyMissing replaces the calls that DuckDB's binder rejects, and for which the library has an overload.
func (d *Dialect) SupplyMissing() error {
	parsed := d.stmt.Root
	mayBeMissing := func(n *tree.Node) bool { return slices.Contains(overloadFiles(n), fileMissing) }
	if !parsed.Contains(mayBeMissing) {
		return nil
	}
	rejection := d.host.Check(d.stmt.SQL())
	var chosen []*tree.Node
	if e, is := errors.AsType[*fault.Error](rejection); is && rejectedCall.MatchString(e.Message()) {
		call, positions := rejectedCall.FindStringSubmatch(e.Message()), tree.PositionsOf(d.stmt.SQL())
		kinds := tree.Joined(strings.Split(call[2], ", "), func(duckType string) string { return kindOf(duckType, 0) })
		tree.Decide(parsed, mayBeMissing, func(n *tree.Node) (signature string, bound bool) {
			return call[1] + "(" + kinds + ")", int(positions[max(0, tree.StartOf(n))]) == tree.PositionOf(e)
		}, func(n *tree.Node, signature string) {
			if IsMacro(signature) {
				note(n).overload = signature
				chosen = append(chosen, n)
			}
		})
	}
	if err := d.replaceCalls(
		chosen,
	); err != nil ||
		len(chosen) == 0 { // running the statement reports any other rejection
		return err
	}
	return d.SupplyMissing()
}
