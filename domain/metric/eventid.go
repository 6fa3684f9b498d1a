package metric

import (
	"strconv"
	"uuid"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// EventIDBytesMax bounds the text of an EventID.
const EventIDBytesMax = 128

// EventIDColumn is the name of the IDs' column in tables. The name id would take that of an ordinary tag.
const EventIDColumn = "__id__"

// EventID identifies a sample among those of its series and timestamp. The zero EventID is none.
type EventID struct {
	// packed is the length of the text as one byte, and the text; or packedUUID and the 16 bytes of a UUID in lower
	// case. This form is stored.
	packed string
}

const (
	packedUUID    = 0xFF
	uuidBytes     = 16
	uuidTextBytes = 36
)

// NewEventID returns the ID with this text, or a fault.Invalid that names the field id.
func NewEventID(text []byte) (EventID, error) {
	if id, ok := packUUID(text); ok {
		return id, nil
	}
	problem := "is " + strconv.Itoa(len(text)) + " bytes long"
	if len(text) > 0 && len(text) <= EventIDBytesMax {
		id := EventID{string([]byte{byte(len(text))}) + string(text)}
		if isPlain(id.packed[1:]) {
			return id, nil
		}
		problem = "holds control characters or invalid UTF-8"
	}
	return EventID{}, fault.Field("id", problem,
		"1 to "+strconv.Itoa(EventIDBytesMax)+" bytes of UTF-8 without control characters")
}

// packUUID reports false unless String would return text again.
func packUUID(text []byte) (EventID, bool) {
	var parsed uuid.UUID
	if len(text) != uuidTextBytes || parsed.UnmarshalText(text) != nil {
		return EventID{}, false
	}
	again, _ := parsed.AppendText(make([]byte, 0, uuidTextBytes)) // never fails
	packed := [1 + uuidBytes]byte{packedUUID}
	copy(packed[1:], parsed[:])
	return EventID{string(packed[:])}, string(again) == string(text)
}

// IsZero reports whether there is no ID.
func (id EventID) IsZero() bool { return id.packed == "" }

// String returns the ID's text, which is empty for the zero EventID.
func (id EventID) String() string {
	switch {
	case id.IsZero():
		return ""
	case id.packed[0] == packedUUID:
		return uuid.UUID([]byte(id.packed[1:])).String()
	}
	return id.packed[1:]
}

// Packed returns the stored form of the ID, which UnpackEventID reads.
func (id EventID) Packed() string { return id.packed }

// UnpackEventID returns the ID with whose stored form data begins, or the zero EventID.
func UnpackEventID(data []byte) EventID {
	if len(data) == 0 {
		return EventID{}
	}
	length := int(data[0])
	if length == packedUUID {
		length = uuidBytes
	}
	if length == 0 || length > EventIDBytesMax || length >= len(data) {
		return EventID{}
	}
	return EventID{string(data[:1+length])}
}
