package pushdown

import "github.com/raftmetrics/raftmetrics/adapters/sql/tree"

// ZonedBounds returns the TIMESTAMPTZ constants that WHERE clauses use as time bounds, such as now() - INTERVAL 1 DAY.
// To compare with one, DuckDB converts the time of each row with a calendar, which takes several times as long as the
// rest of a scan.
func (c *Constants) ZonedBounds(parsed *tree.Node) (bounds []*tree.Node) {
	add := func(left *tree.Node, others ...*tree.Node) {
		if c.Instants || !tree.SameName(left.ColumnName(), tree.ColumnTime) {
			return
		}
		var zoned []*tree.Node
		for _, other := range others {
			at, known := c.instant(other)
			if !known { // it may need the type of BETWEEN's other bound, as a string with a zone name does
				return
			}
			if at.zoned {
				zoned = append(zoned, other)
			}
		}
		bounds = append(bounds, zoned...)
	}
	var visit func(condition *tree.Node)
	visit = func(n *tree.Node) {
		switch operands := n.Compared(); {
		case n.Is(tree.KindConjunction):
			n.Each(visit)
		case n.Op() == tree.OpBetween:
			add(operands[0], operands[1:]...)
		case n.Op().IsLess(), n.Op().IsGreater():
			add(n.Left(), n.Right())
			add(n.Right(), n.Left())
		}
	}
	parsed.Walk(func(n *tree.Node) { visit(n.Where()) })
	return bounds
}
