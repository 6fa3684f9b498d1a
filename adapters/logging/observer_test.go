package logging_test

import (
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/logging"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

func TestCompleteBackupIsNotLoggedAsFailed(t *testing.T) {
	f := func(code, want string) {
		t.Helper()
		var log strings.Builder
		observer := logging.Observer{Logger: zerolog.New(&log)}
		observer.BackupEnded(time.Time{}, fault.New(fault.Unavailable, code, "the reason"))
		if !strings.Contains(log.String(), want) {
			t.Errorf("%s is logged as %s, want %q", code, log.String(), want)
		}
	}
	f("backup_unerased", "scheduled backup made")
	f("backup_folder_problem", "scheduled backup made")
	f("no_quorum", "backup failed")
}
