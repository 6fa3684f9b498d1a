package promconfig_test

import (
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/logging"
	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
)

func TestLogLineHasOneTimeAndNoSecret(t *testing.T) {
	var out strings.Builder
	const url = "http://u:hunter2@localhost"
	promconfig.NewLogger(zerolog.NewSlogHandler(logging.New("a", &out))).Error("cannot reach "+url, "url", url)
	if line := out.String(); strings.Count(line, `"time":`) != 1 || strings.Count(line, "u:xxxxx@localhost") != 2 {
		t.Errorf("the line is %s", line)
	}
}
