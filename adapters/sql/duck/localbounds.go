package duck

import (
	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

const messageLocalBound = "a local time is compared with a time that has an offset or Z, and so would be read as " +
	"UTC; compare the column time with it, or omit the offset"

// checkLocalBounds rejects a statement that compares a local time with a literal that has a UTC offset, or Z.
func (r *run) checkLocalBounds() error {
	plan, parsed := r.lineage.plan, r.stmt.Root
	if plan == nil || !parsed.Contains(mayLeaveUTC) || !parsed.Contains(isOffsetLiteral) {
		return nil
	}
	b := &localBounds{zone: r.zone, constants: map[int]bool{}}
	for _, constant := range parsed.Find(isOffsetConstant) {
		b.constants[constant.Offset()] = true
	}
	b.flow.Expression = b.follow
	b.flow.Source = func(get *tree.Operator, column int, input []timeKind) timeKind {
		from, _ := r.tables.tableOf(get).originOfTime(column, fromUTC)
		if (from | r.lineage.generators[generatorKey(get)]).isLocal() {
			return localInOtherZone
		}
		return tree.ItemAt(input, 0)
	}
	b.flow.Run(plan)
	plan.WalkExpressions(func(n *tree.Bound) {
		if b.isMisread(n) {
			r.notices.reject(messageLocalBound)
		}
	})
	return nil
}

// mayLeaveUTC reports whether n converts a time, and does not name UTC as the zone.
func mayLeaveUTC(n *tree.Node) bool {
	return convertsZone(n) && !isUTC(n.Arg(0).Text()) && !isUTC(n.Arg(1).Text())
}

func hasOffset(text string) bool {
	return tree.OffsetEnd.MatchString(text) || tree.Zoned.MatchString(text)
}

func isOffsetLiteral(n *tree.Node) bool { return hasOffset(n.Text()) }

// isOffsetConstant reports whether an expression is computed from a literal with an offset, and from no column.
func isOffsetConstant(n *tree.Node) bool {
	return n.IsExpression() && n.Offset() >= 0 && n.Contains(isOffsetLiteral) && isConstant(n, nil) &&
		!n.Contains(convertsZone)
}

// timeKind is the set of the kinds of times that a value of a plan is computed from.
type timeKind uint16

const (
	localInOtherZone   timeKind = 1 << iota // a local time of a zone other than UTC and that of the session
	localInSessionZone                      // a local time that a cast turns into the right instant
	literalWithOffset

	anyLocal = localInOtherZone | localInSessionZone
)

// localBounds follows local times, and literals with offsets, through a plan.
type localBounds struct {
	flow      tree.Flow[timeKind]
	zone      string       // of the session
	constants map[int]bool // the byte offsets of isOffsetConstant, whose strings the binder may have folded
}

// isMisread reports whether an expression compares a local time with a literal that has an offset.
func (b *localBounds) isMisread(n *tree.Bound) bool {
	if n.Left == tree.Absent && !n.Op.IsComparison() {
		return false
	}
	hasLocal, hasLiteral := false, false
	for _, operand := range n.Parts {
		kind := b.follow(operand)
		hasLocal = hasLocal || kind&anyLocal != 0
		hasLiteral = hasLiteral || kind == literalWithOffset
	}
	return hasLocal && hasLiteral
}

// follow returns the kinds of times that an expression is computed from.
func (b *localBounds) follow(n *tree.Bound) timeKind {
	if n.Type.ID() == "DATE" { // A date has no offset, whichever literal it comes from.
		return b.followByClass(n) &^ literalWithOffset
	}
	return b.followByClass(n)
}

func (b *localBounds) followByClass(n *tree.Bound) timeKind {
	switch {
	case n.Type.ID() == "BOOLEAN":
		return 0
	case n.Class == tree.BoundColumn:
		return b.flow.Column(n)
	case n.Class == tree.BoundConstant && (b.constants[n.Offset] || hasOffset(n.Value.Text())):
		return literalWithOffset
	case n.Class == tree.BoundAggregate, n.Class == tree.BoundWindow:
		return b.follow(n.Arg(0))
	case isConversion(n):
		return b.resultOfConversion(n)
	case n.Type.ID() == tree.TypeInstant:
		return b.followOperands(n) &^ localInSessionZone
	}
	return b.followOperands(n)
}

// resultOfConversion returns the kind of AT TIME ZONE, which does not depend on the kind of its operand.
func (b *localBounds) resultOfConversion(call *tree.Bound) timeKind {
	switch {
	case call.Type.ID() == tree.TypeInstant, hasZoneUTC(call):
		return 0
	case tree.SameName(firstString(call), b.zone):
		return localInSessionZone
	}
	return localInOtherZone
}

// followOperands returns the kinds of the operands. Times take precedence over other operands, as in lineage.operands.
func (b *localBounds) followOperands(n *tree.Bound) timeKind {
	var times, others timeKind
	hasTime := false
	for _, operand := range n.Parts {
		switch {
		case operand.Role == tree.RoleData:
		case isTimeOperand(operand):
			times, hasTime = times|b.follow(operand), true
		default:
			others |= b.follow(operand)
		}
	}
	if hasTime {
		return times
	}
	return others
}
