package archive

import (
	"errors"
	"slices"
	"testing"
)

func TestOwedPins(t *testing.T) {
	owe := func(name string, versions ...Version) Change {
		return Change{Owe: &OwedPins{Names: []string{name}, Versions: versions}}
	}
	old := Version{Day: 3, Attempt: "old"}
	s := applied(t, closedBefore(t, 10), owe("a", old), owe("b", old), owe("b", old), owe("c"))
	if len(s.Owed) != 2 || s.PinsOwed() != 3 {
		t.Fatalf("%+v, want three pins, of which two share their versions", s.Owed)
	}
	for _, pins := range s.Owed {
		data, errEncode := pins.Index().Encode()
		x, err := DecodeIndex(data)
		if err = errors.Join(errEncode, err); err != nil || !slices.Equal(x.Versions, pins.Versions) {
			t.Errorf("the pin has %v, %v; want %v", x.Versions, err, pins.Versions)
		}
	}
	left := applied(t, s, Change{Pinned: []string{"a", "c"}})
	if left.PinsOwed() != 1 || left.Owed[0].Names[0] != "b" || s.Owed[0].Names[0] != "a" {
		t.Errorf("%+v is left of %+v, want b", left.Owed, s.Owed)
	}
	if _, _, err := s.Apply(owe("d", make([]Version, OwedMax)...)); !errors.Is(err, ErrOwed) {
		t.Errorf("%v, want %v", err, ErrOwed)
	}
	s.Role = Fenced
	if _, _, err := s.Apply(owe("d")); !errors.Is(err, ErrReadOnly) {
		t.Errorf("%v, want %v", err, ErrReadOnly)
	}
}
