package postgres

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// SQLSTATE codes, with the names of PostgreSQL's manual.
const (
	warning               = "01000"
	protocolViolation     = "08P01"
	featureNotSupported   = "0A000"
	dataException         = "22000"
	numericOutOfRange     = "22003"
	invalidParameterValue = "22023"
	invalidText           = "22P02"
	invalidBinary         = "22P03"
	readOnlyTransaction   = "25006"
	invalidStatementName  = "26000"
	invalidAuthorization  = "28000"
	invalidPassword       = "28P01"
	invalidCursorName     = "34000"
	syntaxOrAccessRule    = "42000"
	insufficientPrivilege = "42501"
	syntaxError           = "42601"
	undefinedColumn       = "42703"
	undefinedObject       = "42704"
	undefinedFunction     = "42883"
	undefinedTable        = "42P01"
	duplicateCursor       = "42P03"
	duplicateStatement    = "42P05"
	insufficientResources = "53000"
	outOfMemory           = "53200"
	tooManyConnections    = "53300"
	programLimitExceeded  = "54000"
	queryCanceled         = "57014"
	adminShutdown         = "57P01"
	cannotConnectNow      = "57P03"
	idleSessionTimeout    = "57P05"
	systemError           = "58000"
	internalError         = "XX000"
)

// stateError is an error of the protocol or of a session, with its SQLSTATE.
type stateError struct{ state, message string }

func (e *stateError) Error() string { return e.message }

func failure(state, format string, args ...any) error {
	return &stateError{state: state, message: fmt.Sprintf(format, args...)}
}

var (
	errStarting           = failure(cannotConnectNow, "the node is starting; /health says what it waits for")
	errStopping           = failure(adminShutdown, "the server is stopping; try another node")
	errTooManyConnections = failure(tooManyConnections, "no connection is free for this token; try again shortly")
	errEvicted            = failure(idleSessionTimeout, "this idle connection was closed for a new one; connect again")
	errIdle               = failure(idleSessionTimeout, "this connection was idle for too long; connect again")
	// Drivers recognize this message, and prepare the statement again.
	errColumnsChanged = failure(featureNotSupported, "cached plan must not change result type")
	// Preparing again seldom helps here, and some drivers show no hint.
	errPrecisionChanged = failure(featureNotSupported, "cached plan must not change result type; "+
		"if a parameter may have a fraction, cast it with ::DOUBLE PRECISION")
)

var kindStates = map[fault.Kind]string{
	fault.Invalid:       syntaxOrAccessRule,
	fault.Forbidden:     insufficientPrivilege,
	fault.NotFound:      undefinedTable,
	fault.Conflict:      queryCanceled, // by an operator
	fault.TooLarge:      programLimitExceeded,
	fault.Unsupported:   featureNotSupported,
	fault.Unprocessable: programLimitExceeded,
	fault.Exhausted:     insufficientResources,
	fault.Unavailable:   systemError,
	fault.Timeout:       queryCanceled,
	fault.Canceled:      queryCanceled,
}

// messageStates refine the state of an invalid statement by a part of its message.
var messageStates = []struct{ part, state string }{
	{"syntax error", syntaxError},
	{"Referenced column", undefinedColumn},
	{"does not have a column named", undefinedColumn},
	{"Function with name", undefinedFunction},
	{"No function matches", undefinedFunction},
	{"Type with name", undefinedObject},
	{"unrecognized configuration parameter", undefinedObject},
	{"Could not convert", invalidText},
	{"out of range for the destination type", numericOutOfRange},
	{"may not use the function", insufficientPrivilege},
}

func stateOf(e *fault.Error) string {
	if e.Code() == "overflow" {
		return numericOutOfRange
	}
	for _, m := range messageStates {
		if e.Kind() == fault.Invalid && strings.Contains(e.Message(), m.part) {
			return m.state
		}
	}
	return cmp.Or(kindStates[e.Kind()], internalError)
}

// responseTo returns the message that reports err.
func responseTo(err error, severity string) *pgproto3.ErrorResponse {
	r := &pgproto3.ErrorResponse{Severity: severity, SeverityUnlocalized: severity}
	if errors.Is(err, errColumnsChanged) || errors.Is(err, errPrecisionChanged) {
		r.Routine = "RevalidateCachedQuery"
		r.Hint = "The metric's tags have changed, or a column's type depends on a parameter that needs a cast."
	}
	if e, is := errors.AsType[*stateError](err); is {
		r.Code, r.Message = e.state, withoutNulls(e.message)
		return r
	}
	e := outbound.FaultOf(err)
	r.Code, r.Message = stateOf(e), withoutNulls(e.Message())
	if e.Kind() == fault.Internal {
		r.Message = "the node failed to run the statement; its log has the cause"
	}
	for _, d := range e.Details() {
		if position, is := d.Value.(int); is && d.Name == "position" {
			r.Position = int32(position)
		}
	}
	return r
}

// withoutNulls prepares a string for a message, in which a null character would end it.
func withoutNulls(text string) string { return strings.ReplaceAll(text, "\x00", `\0`) }
