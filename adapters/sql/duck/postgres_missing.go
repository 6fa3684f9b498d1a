package duck

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// rejectedCall finds the argument types in DuckDB's errors about a call.
var rejectedCall = regexp.MustCompile(`^(?:No function matches|Could not choose).*? ['"](\S+?)\((.*?)\)['"]`)

// supplyMissing replaces the calls that DuckDB's binder rejects, and for which the library has an overload. It returns
// the tree of the statement to run, and sets its SQL.
func (r *run) supplyMissing(parsed node) (node, error) {
	mayBeMissing := func(n node) bool { return slices.Contains(overloadFiles(n), fileMissing) }
	if len(parsed.find(mayBeMissing)) == 0 {
		return parsed, nil
	}
	_, rejection := r.describe(r.sql)
	var chosen []node
	if e, is := errors.AsType[*fault.Error](rejection); is && rejectedCall.MatchString(e.Message()) {
		call, characters := rejectedCall.FindStringSubmatch(e.Message()), charactersOf(r.sql)
		kinds := joined(strings.Split(call[2], ", "), func(duckType string) string { return kindOf(duckType, 0) })
		decide(parsed, mayBeMissing, func(n node) (signature string, bound bool) {
			return call[1] + "(" + kinds + ")", characters[max(0, startOf(n))] == PositionOf(e)-1
		}, func(n node, signature string) {
			if isMacro(signature) {
				n[overload] = signature
				chosen = append(chosen, n)
			}
		})
	}
	parsed, err := r.replaceCalls(parsed, chosen)
	if err != nil || len(chosen) == 0 { // running the statement reports any other rejection
		return parsed, err
	}
	return r.supplyMissing(parsed)
}
