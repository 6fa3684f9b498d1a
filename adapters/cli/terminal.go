package cli

import "golang.org/x/term"

// columnsDefault is the width of a terminal that does not report one.
const columnsDefault = 80

type descriptor interface{ Fd() uintptr }

// IsTerminal reports whether a reader or writer is a terminal.
func IsTerminal(stream any) bool {
	file, ok := stream.(descriptor)
	return ok && term.IsTerminal(int(file.Fd()))
}

// Columns returns the width of a terminal.
func Columns(stream any) int {
	if file, ok := stream.(descriptor); ok {
		if width, _, err := term.GetSize(int(file.Fd())); err == nil && width > 0 {
			return width
		}
	}
	return columnsDefault
}
