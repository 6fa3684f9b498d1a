// Package radosgw runs Ceph's S3 gateway on loopback, from Debian's packages radosgw, ceph-mon and ceph-osd.
package radosgw

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/raftmetrics/raftmetrics/adapters/objectstore"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

const (
	bucket    = "metrics"
	accessKey = "test-key"
	secretKey = "test-secret-key"
	region    = "us-east-1"
	clusterID = "7c1d5a52-3b1e-4f0c-9a55-0d6f2b8e4a11"
	startMax  = 5 * time.Minute
)

// configuration is that of one monitor, one storage daemon with its data in memory, and the gateway.
const configuration = `[global]
fsid = %[1]s
mon host = [v2:%[2]s]
ms bind msgr1 = false
auth cluster required = none
auth service required = none
auth client required = none
ms mon client mode = crc
keyring = %[4]s/keyring
run dir = %[4]s
crash dir = %[4]s
admin socket = ""
log file = %[4]s/$name.log
mon cluster log file = %[4]s/cluster.log
mon data = %[4]s/mon
mon data avail crit = 1
osd data = %[4]s/osd
osd objectstore = memstore
memstore device bytes = 4294967296
osd pool default size = 1
osd pool default pg num = 1
osd pool default pg autoscale mode = off
osd crush chooseleaf type = 0
rgw data = %[4]s
rgw frontends = beast endpoint=%[3]s
rgw thread pool size = 16

[osd]
public addr = 127.0.0.1
cluster addr = 127.0.0.1
# It takes the free ports of this range.
ms bind port min = 16800
ms bind port max = 17300
`

// Server is a running gateway with one bucket.
type Server struct {
	t       *testing.T
	dir     string
	address string
}

// Start starts a Ceph cluster, which stops with the test.
func Start(t *testing.T) *Server {
	t.Helper()
	for _, command := range []string{"ceph-mon", "ceph-osd", "radosgw"} {
		tool.Find(t, command, command)
	}
	s := &Server{t: t, dir: t.TempDir()}
	monitor, err := fleet.FreeAddress(t.Context(), "127.0.0.1")
	s.must(err)
	s.address, err = fleet.FreeAddress(t.Context(), "127.0.0.1")
	s.must(err)
	s.must(
		os.WriteFile(s.path("ceph.conf"), fmt.Appendf(nil, configuration, clusterID, monitor, s.address, s.dir), 0o600),
	)
	s.must(os.Mkdir(s.path("osd"), 0o700))

	s.run("monmaptool", "--create", "--fsid", clusterID, "--addv", "a", "[v2:"+monitor+"]", s.path("monmap"))
	s.run("ceph-mon", "--id", "a", "--mkfs", "--monmap", s.path("monmap"))
	s.spawn("ceph-mon", "--id", "a")
	s.run("ceph", "osd", "create")
	s.run("ceph-osd", "--id", "0", "--mkfs")
	s.spawn("ceph-osd", "--id", "0")
	s.run("radosgw-admin", "user", "create", "--uid", "test", "--display-name", "test",
		"--access-key", accessKey, "--secret-key", secretKey)
	s.spawn("radosgw")

	c, err := minio.New(s.address, &minio.Options{
		Creds: credentials.NewStaticV4(accessKey, secretKey, ""), Region: region,
		Transport: &http.Transport{DisableKeepAlives: true},
	})
	s.must(err)
	s.must(fleet.Await(t.Context(), startMax, func(ctx context.Context) error {
		return c.MakeBucket(ctx, bucket, minio.MakeBucketOptions{})
	}))
	return s
}

// URL returns the URL of the store at prefix.
func (s *Server) URL(prefix string) string { return "s3://" + bucket + "/" + prefix }

// Store opens the store at prefix.
func (s *Server) Store(prefix string) outbound.ObjectStore {
	store, err := objectstore.Open(s.URL(prefix), objectstore.Options{
		Endpoint: "http://" + s.address, Region: region, AccessKeyID: accessKey, SecretAccessKey: secretKey,
	})
	s.must(err)
	return store
}

// Env returns the variables with which a node or a command reaches the gateway.
func (s *Server) Env() []string {
	return []string{
		"AWS_ENDPOINT_URL=http://" + s.address, "AWS_REGION=" + region,
		"AWS_ACCESS_KEY_ID=" + accessKey, "AWS_SECRET_ACCESS_KEY=" + secretKey,
	}
}

func (s *Server) path(name string) string { return filepath.Join(s.dir, name) }

func (s *Server) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// environment keeps Ceph's programs from reading the machine's own configuration.
func (s *Server) environment() []string {
	return []string{"CEPH_CONF=" + s.path("ceph.conf"), "PATH=" + os.Getenv("PATH")}
}

func (s *Server) run(command string, args ...string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), startMax)
	defer cancel()
	cmd := exec.CommandContext(ctx, command, args...)
	cmd.Env = s.environment()
	if out, err := cmd.CombinedOutput(); err != nil {
		s.t.Fatalf("%s %v: %v\n%s", command, args, err, out)
	}
}

func (s *Server) spawn(command string, args ...string) {
	s.t.Helper()
	p, err := node.Spawn(s.t.Context(), command, s.environment(), append(args, "-f")...)
	s.must(err)
	s.t.Cleanup(func() {
		p.Kill()
		if s.t.Failed() {
			s.t.Logf("%s:\n%s", command, p.Log())
		}
	})
}
