package statement

// Type is the type of a parameter or of a result's column.
type Type int

// The types. A column of any other SQL type is Text.
const (
	Unknown Type = iota // only of parameters
	Boolean
	Int16
	Int32
	Int64
	Float32
	Float64
	Decimal // also integers that do not fit Int64
	Text
	Bytes
	Date
	Time
	LocalTimestamp // what the clocks of some time zone show
	Timestamp      // an instant
	Interval
	UUID
	JSONText // lists, structs and maps
)

// Array is a flag in the type of a parameter, whose text then has elements of that type, as in {1,2}.
const Array Type = 1 << 8

// Column is a column of a result. Several may have the same name.
type Column struct {
	Name string
	Type Type
}

// Description is what a statement takes and returns.
type Description struct {
	Parameters []Type
	Columns    []Column
}
