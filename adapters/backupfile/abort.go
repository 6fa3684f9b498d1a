package backupfile

import (
	"encoding/json"
	"io"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// abortName is the last file of a backup that failed after its stream had begun.
const abortName = "ERROR.json"

const paddingBytes = 64 << 10

type abortRecord struct {
	Code    string `json:"code"`
	Message string `json:"message"`
}

// Abort implements outbound.BackupWriter. It fills the rest of an interrupted file with zeros, since tar has announced
// its size.
func (w *Writer) Abort(cause error) {
	if !w.begun {
		return
	}
	for zeros := make([]byte, paddingBytes); ; {
		if _, err := w.tar.Write(zeros); err != nil { // tar.ErrWriteTooLong at the end of the file
			break
		}
	}
	f := fault.From(cause)
	content, err := json.Marshal(abortRecord{Code: f.Code(), Message: f.Message()})
	if err == nil && w.beginFile(headerOf(abortName, int64(len(content)), time.Time{})) == nil {
		_, _ = w.tar.Write(content) // The backup is incomplete either way.
	}
}

// readAbort returns the error that Abort has written.
func readAbort(data io.Reader) error {
	var r abortRecord
	if err := json.NewDecoder(io.LimitReader(data, metadataBytesMax)).Decode(&r); err != nil {
		return corrupt("it ends before its manifest")
	}
	return fault.Newf(fault.Corrupt, r.Code, "the server could not finish the backup: %q", r.Code+": "+r.Message)
}
