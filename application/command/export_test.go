package command

// Len returns an upper bound for the length of the sealed command.
func (f *Frame) Len() int { return len(f.data) }
