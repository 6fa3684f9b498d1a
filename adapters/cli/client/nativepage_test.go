package client

import (
	"errors"
	"io"
	"testing"
	"testing/iotest"
)

func TestACutResponseIsNoInvalidInput(t *testing.T) {
	if err := EachRecord(iotest.ErrReader(io.ErrUnexpectedEOF), nil); !errors.Is(err, errBrokenResponse) {
		t.Errorf("error %v, want %v", err, errBrokenResponse)
	}
}
