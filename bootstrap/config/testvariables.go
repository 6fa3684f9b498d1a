package config

import (
	"strconv"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Variables by which tests make a node seal, scrub and back up all the time. tests/README.md describes them.
const (
	sealBytesVariable   = "RAFTMETRICS_TEST_SEAL_BYTES"
	backupEveryVariable = "RAFTMETRICS_TEST_BACKUP_EVERY"
	scrubPeriodVariable = "RAFTMETRICS_TEST_SCRUB_PERIOD"
)

func readTestVariables(c *Config, getenv func(string) string) (err error) {
	if text := getenv(sealBytesVariable); text != "" {
		c.SealBytes, err = strconv.ParseInt(text, 10, 64)
		if err != nil || c.SealBytes < 0 {
			return fault.Field(sealBytesVariable, "is "+strconv.Quote(text), "a number of bytes, such as 4096")
		}
	}
	if text := getenv(scrubPeriodVariable); text != "" {
		c.SealedScrub, err = time.ParseDuration(text)
		if err != nil || c.SealedScrub < 0 {
			return fault.Field(scrubPeriodVariable, "is "+strconv.Quote(text), "a duration, such as 10s")
		}
	}
	if text := getenv(backupEveryVariable); text != "" {
		c.BackupEvery, err = time.ParseDuration(text)
		if err != nil || c.BackupEvery < time.Second {
			return fault.Field(backupEveryVariable, "is "+strconv.Quote(text), "a duration of at least 1s")
		}
	}
	return nil
}
