package show

import (
	"fmt"
	"strings"
)

// namedMax bounds the names that a message lists.
const namedMax = 5

// Abbreviate lists the first few names, and counts the others.
func Abbreviate(names []string) string {
	if len(names) > namedMax {
		return strings.Join(names[:namedMax], ", ") + fmt.Sprintf(" and %d more", len(names)-namedMax)
	}
	return strings.Join(names, ", ")
}
