package config

import "github.com/raftmetrics/raftmetrics/adapters/objectstore"

// ObjectStores returns the object stores that this configuration's credentials reach. The options of S3 are checked
// only when an s3:// URL is opened, since the environment may have them for other programs.
func (c Config) ObjectStores() *objectstore.Stores { return c.stores }

func (c Config) objectStoreOptions() objectstore.Options {
	return objectstore.Options{
		Endpoint: c.S3Endpoint, Region: c.S3Region, InstanceCredentials: c.S3InstanceRole,
		AccessKeyID: c.S3AccessKeyID, SecretAccessKey: string(c.S3SecretKey), SessionToken: string(c.S3SessionToken),
	}
}
