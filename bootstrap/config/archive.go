package config

import (
	"strconv"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// completeArchive checks the options of the archive. It does not touch the store.
func completeArchive(c *Config) (err error) {
	var s archive.Settings
	if s.After, err = archive.ParseAge("ARCHIVE_AFTER", c.ArchiveAfter); err != nil {
		return invalid("ArchiveAfter", strconv.Quote(c.ArchiveAfter))
	}
	s.KeepLocal, err = archive.ParseAge("ARCHIVE_KEEP_LOCAL", c.ArchiveKeepLocal)
	if !c.IsSet("ARCHIVE_KEEP_LOCAL") {
		s.KeepLocal = max(s.KeepLocal, s.After)
	}
	if err != nil || s.KeepLocal < s.After {
		return invalid("ArchiveKeepLocal", strconv.Quote(c.ArchiveKeepLocal))
	}
	if c.ArchiveScrub != "off" {
		if c.ScrubPeriod, err = archive.ParseAge("ARCHIVE_SCRUB", c.ArchiveScrub); err != nil {
			return invalid("ArchiveScrub", strconv.Quote(c.ArchiveScrub))
		}
	}
	if c.ArchiveCache < archiveCacheMin {
		return invalid("ArchiveCache", c.ArchiveCache.String())
	}
	if c.ArchiveURL == "" {
		return nil
	}
	store, err := c.ObjectStores().Open(c.ArchiveURL)
	if err != nil {
		return fault.Newf(fault.Invalid, "invalid_argument", "ARCHIVE_URL: %v", err)
	}
	s.URL = store.URL()
	c.ArchiveSettings = s
	return nil
}

// archiveCacheMin bounds ARCHIVE_CACHE.
const archiveCacheMin = 64 << 20
