package engine

import (
	"slices"
	"strings"

	"github.com/duckdb/duckdb-go/v2/mapping"
)

// Error is an error reported by DuckDB.
type Error struct {
	class   mapping.ErrorType
	message string
}

// classPrefixes identify the class of errors that DuckDB reports only as a message.
var classPrefixes = []struct {
	prefix string
	class  mapping.ErrorType
}{
	{"FATAL Error", mapping.ErrorTypeFatal},
	{"INTERNAL Error", mapping.ErrorTypeInternal},
	{"INTERRUPT Error", mapping.ErrorTypeInterrupt},
	{"IO Error", mapping.ErrorTypeErrorIO},
	{"Out of Memory Error", mapping.ErrorTypeOutOfMemory},
	{"Serialization Error", mapping.ErrorTypeSerialization},
	{"Permission Error", mapping.ErrorTypePermission},
}

func newError(class mapping.ErrorType, message string) *Error {
	for _, c := range classPrefixes {
		if class == mapping.ErrorTypeInvalid && strings.HasPrefix(message, c.prefix) {
			class = c.class
		}
	}
	return &Error{class: class, message: message}
}

// Error returns DuckDB's message.
func (e *Error) Error() string { return "duckdb: " + e.message }

// IsFatal reports whether the whole instance has become unusable.
func (e *Error) IsFatal() bool {
	return e.class == mapping.ErrorTypeFatal || strings.Contains(e.message, "must be restarted")
}

// IsDetached reports whether one attached file has become unusable, because a checkpoint or attaching it failed. Detach
// it, if it still is attached, and attach it again.
func (e *Error) IsDetached() bool {
	invalidated := strings.Contains(e.message, "The database has been invalidated") ||
		strings.Contains(e.message, "Detach and reattach")
	return !e.IsFatal() &&
		(invalidated || strings.Contains(e.message, "Catalog \"") && strings.Contains(e.message, "does not exist"))
}

// IsInterrupted reports whether the statement was interrupted.
func (e *Error) IsInterrupted() bool { return e.class == mapping.ErrorTypeInterrupt }

// IsOutOfMemory reports whether memory_limit and the temporary directory together were too small.
func (e *Error) IsOutOfMemory() bool { return e.class == mapping.ErrorTypeOutOfMemory }

// IsIO reports whether a system call on a file failed. That says nothing about the content of a database. The class
// does not tell: it is that of a truncated file too, and a commit or checkpoint replaces it.
func (e *Error) IsIO() bool {
	return e.mentions("Could not read from file", "Could not write ", "Could not fsync", "fsync failed",
		"Could not truncate", "Could not remove", "Could not rename", "Could not set lock", "Cannot open ",
		"Could not stat file", "Failed to get stats", "Input/output error", "Corrupt temporary file")
}

// IsCorruption reports whether a file was read, and has wrong content or ends too early.
func (e *Error) IsCorruption() bool {
	return !e.IsIO() && e.mentions("Data Corruption Error", "Corrupt ", "Corrupted ", "Serialization Error",
		"not a valid DuckDB", "Could not read enough bytes")
}

// IsMissingTable reports whether a database lacks a table that the statement names.
func (e *Error) IsMissingTable() bool { return e.mentions("Catalog Error: Table with name") }

func (e *Error) mentions(signs ...string) bool {
	return slices.ContainsFunc(signs, func(sign string) bool { return strings.Contains(e.message, sign) })
}
