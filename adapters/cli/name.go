package cli

import "os"

// Name returns the program name as the user typed it, for messages that suggest a command.
func Name() string { return os.Args[0] }
