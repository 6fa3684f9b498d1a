package client

import (
	"errors"
	"io"

	"github.com/raftmetrics/raftmetrics/adapters/format/native"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

var errBrokenResponse = errors.New("the server's response was cut off or damaged; run the command again")

// EachRecord is native.Each for a response, whose defects are not those of the user's input.
func EachRecord(body io.Reader, visit func(rawdata.Run) error) error {
	err := native.Each(body, visit)
	if err != nil && fault.From(err).Code() == "invalid_file" {
		return errBrokenResponse
	}
	return err
}
