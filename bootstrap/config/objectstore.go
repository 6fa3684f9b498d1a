package config

import (
	"path/filepath"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/objectstore"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// ObjectStores returns the object stores that this configuration's credentials reach. The options of S3 are checked
// only when an s3:// URL is opened, since the environment may have them for other programs.
func (c Config) ObjectStores() *objectstore.Stores { return c.stores }

// BackupStores is like ObjectStores, for backups, which also work on services without conditional writes.
func (c Config) BackupStores() *objectstore.Stores {
	options := c.objectStoreOptions()
	options.ConditionsOptional = true
	return objectstore.NewStores(options)
}

func (c Config) objectStoreOptions() objectstore.Options {
	return objectstore.Options{
		Endpoint: c.S3Endpoint, Region: c.S3Region, InstanceCredentials: c.S3InstanceRole,
		AccessKeyID: c.S3AccessKeyID, SecretAccessKey: string(c.S3SecretKey), SessionToken: string(c.S3SessionToken),
	}
}

// openBackupBucket sets BackupBucket if BACKUP_DIR is a URL. Errors do not show the URL, which may hold a key.
func openBackupBucket(c *Config) (err error) {
	switch scheme := objectstore.Scheme(c.BackupDir); {
	case scheme == "s3":
		c.BackupBucket, err = c.BackupStores().Open(c.BackupDir)
		if err != nil {
			return fault.Newf(fault.Invalid, "invalid_argument", "BACKUP_DIR: %v", err)
		}
	case scheme != "":
		return invalid("BackupDir", "a URL with "+scheme+"://")
	case strings.HasPrefix(c.BackupDir, "s3:"):
		return invalid("BackupDir", "a URL without its two slashes")
	}
	return nil
}

// openBackupStore sets BackupStore if backups are scheduled.
func openBackupStore(c *Config) error {
	if c.BackupDir == "" {
		return nil
	}
	if c.BackupBucket != nil {
		c.BackupStore = c.BackupBucket
		return nil
	}
	directory, err := filepath.Abs(c.BackupDir)
	if err == nil {
		c.BackupStore, err = c.BackupStores().Open(directory)
	}
	return err
}
