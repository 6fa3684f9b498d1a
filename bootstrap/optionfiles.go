package bootstrap

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/access"
	"github.com/raftmetrics/raftmetrics/adapters/telemetry"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// secretIn returns the token or secret that a file holds.
func secretIn(content []byte) (secret, error) {
	text := strings.TrimSpace(string(content))
	if !access.IsToken(text) {
		return "", fault.Newf(fault.Invalid, "invalid_argument",
			"the file holds no token or secret; expected %d to %d printable ASCII characters without spaces", access.TokenBytesMin, access.TokenBytesMax)
	}
	return secret(text), nil
}

// watchToken uses the token in AUTH_TOKEN_FILE for clients, and another one when the file changes.
func (n *Node) watchToken() error {
	var settled []string
	if n.config.role() == cluster.Embedded || n.config.ClusterSecret != "" { // otherwise nodes use the token until a restart
		settled = []string{"AUTH_TOKEN"}
	}
	return n.watch(&watchedFiles{
		options: []string{"AUTH_TOKEN_FILE"}, paths: []string{n.config.AuthTokenFile},
		use: func(contents [][]byte) error {
			token, err := secretIn(contents[0])
			if err == nil {
				n.tokens.ReplaceAdmin("AUTH_TOKEN", string(token))
			}
			return err
		},
	}, settled...)
}

// watchSecret reads CLUSTER_SECRET_FILE again when it changes, to say what is wrong before the next start needs it.
func (n *Node) watchSecret() error {
	if n.config.ClusterSecretFile == "" {
		return nil
	}
	return n.watch(&watchedFiles{
		options: []string{"CLUSTER_SECRET_FILE"}, paths: []string{n.config.ClusterSecretFile}, later: true,
		use: func(contents [][]byte) error { _, err := secretIn(contents[0]); return err },
	})
}

// rejectedFiles returns why files cannot be used as they are now, without their paths.
func (n *Node) rejectedFiles() (reasons []string) {
	for _, w := range n.files {
		if err := w.rejected.Load(); err != nil {
			reason := (*err).Error()
			for _, path := range w.paths {
				reason = strings.ReplaceAll(reason, " "+path, "")
			}
			options := strings.Join(w.options, " and ") + ": "
			reasons = append(reasons, options+strings.TrimPrefix(reason, options)) // one that cannot be read is named already
		}
	}
	return reasons
}

func (n *Node) findRejectedFile() string {
	reasons := n.rejectedFiles()
	if len(reasons) == 0 {
		return ""
	}
	return "a file cannot be used, so what it held before stays in use, also tokens that it has no longer; mend it: " + strings.Join(reasons, "; ")
}

// exposedFiles returns the options whose files hold secrets that every user of the machine can read.
func (c Config) exposedFiles() (options []string) {
	for _, f := range []struct{ option, path string }{
		{configFile, c.secretsIn},
		{"AUTH_TOKEN_FILE", c.AuthTokenFile},
		{"TOKENS_FILE", c.TokensFile},
		{"CLUSTER_SECRET_FILE", c.ClusterSecretFile},
		{"TLS_KEY_FILE", c.TLSKeyFile},
	} {
		if f.path != "" && everybodyReads(f.path) {
			options = append(options, f.option)
		}
	}
	return options
}

// everybodyReads reports whether the rights of a file and of all folders above it let every user read it.
func everybodyReads(path string) bool {
	path, err := filepath.Abs(path)
	if err == nil {
		path, err = filepath.EvalSymlinks(path)
	}
	for need := os.FileMode(0o004); err == nil; need = 0o001 { // a folder has to be entered only
		info, failed := os.Stat(path)
		if failed != nil || info.Mode()&need == 0 {
			return false
		}
		if path == filepath.Dir(path) {
			return true
		}
		path = filepath.Dir(path)
	}
	return false
}

func (n *Node) findExposedFile() string {
	options := n.config.exposedFiles()
	if len(options) == 0 {
		return ""
	}
	return fmt.Sprintf("every user of this machine can read the secrets in the file of %s; take that right away, by chmod o-r, and change the secrets",
		strings.Join(options, " and of "))
}

// showFiles adds the gauge of files with problems.
func (n *Node) showFiles() {
	n.metrics.WatchEach(telemetry.FileProblems, func(show telemetry.Show) {
		show(float64(len(n.rejectedFiles())), "refused")
		show(float64(len(n.config.exposedFiles())), "exposed")
	})
}
