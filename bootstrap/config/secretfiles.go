package config

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// secretIn returns the token or secret that a file holds.
func secretIn(content []byte) (secret, error) {
	text := strings.TrimSpace(string(content))
	if !access.IsToken(text) {
		return "", fault.Newf(fault.Invalid, "invalid_argument",
			"the file holds no token or secret; expected %d to %d printable ASCII characters without spaces",
			access.TokenBytesMin, access.TokenBytesMax)
	}
	return secret(text), nil
}

// watchToken loads the admin token from AUTH_TOKEN_FILE, and again when the file changes.
func (r *Reloader) watchToken(tokens *access.Tokens) error {
	var settled []string
	if r.config.Role() == cluster.Embedded || r.config.ClusterSecret != "" {
		// otherwise nodes use the token until a restart
		settled = []string{"AUTH_TOKEN"}
	}
	return r.Watch(&Files{
		Options: []string{"AUTH_TOKEN_FILE"}, Paths: []string{r.config.AuthTokenFile},
		Use: func(contents [][]byte) error {
			token, err := secretIn(contents[0])
			if err == nil {
				tokens.ReplaceAdmin("AUTH_TOKEN", string(token))
			}
			return err
		},
	}, settled...)
}

// WatchSecret validates CLUSTER_SECRET_FILE whenever it changes, to report an error before the next start needs the
// file.
func (r *Reloader) WatchSecret() error {
	if r.config.ClusterSecretFile == "" {
		return nil
	}
	return r.Watch(&Files{
		Options: []string{"CLUSTER_SECRET_FILE"}, Paths: []string{r.config.ClusterSecretFile}, AtRestart: true,
		Use: func(contents [][]byte) error { _, err := secretIn(contents[0]); return err },
	})
}

// RejectedFiles returns why files cannot be used as they are now, without their paths.
func (r *Reloader) RejectedFiles() (reasons []string) {
	for _, w := range r.files {
		if err := w.rejected.Load(); err != nil {
			reason := (*err).Error()
			for _, path := range w.Paths {
				reason = strings.ReplaceAll(reason, " "+path, "")
			}
			options := strings.Join(w.Options, " and ") + ": "
			// A read error names the option already.
			reasons = append(reasons, options+strings.TrimPrefix(reason, options))
		}
	}
	return reasons
}

// ExposedFiles returns the options whose files hold secrets that every user of the machine can read.
func (c Config) ExposedFiles() (options []string) {
	for _, f := range []struct{ option, path string }{
		{FileOption, c.secretsIn},
		{"AUTH_TOKEN_FILE", c.AuthTokenFile},
		{"TOKENS_FILE", c.TokensFile},
		{"CLUSTER_SECRET_FILE", c.ClusterSecretFile},
		{"TLS_KEY_FILE", c.TLSKeyFile},
	} {
		if f.path != "" && isWorldReadable(f.path) {
			options = append(options, f.option)
		}
	}
	return options
}

// isWorldReadable reports whether the permissions of a file and of all its parent directories let every user read it.
func isWorldReadable(path string) bool {
	path, err := filepath.Abs(path)
	if err == nil {
		path, err = filepath.EvalSymlinks(path)
	}
	for need := os.FileMode(0o004); err == nil; need = 0o001 { // a directory only has to be searchable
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

// WatchTokens loads the tokens of clients into tokens, and again when their files change.
func (r *Reloader) WatchTokens(tokens *access.Tokens) error {
	if r.config.AuthTokenFile != "" {
		if err := r.watchToken(tokens); err != nil {
			return err
		}
	} else if r.config.AuthToken != "" {
		tokens.AddAdmin("AUTH_TOKEN", string(r.config.AuthToken))
	}
	if r.config.TokensFile == "" {
		return nil
	}
	return r.Watch(&Files{
		Options: []string{"TOKENS_FILE"}, Paths: []string{r.config.TokensFile},
		Use: func(contents [][]byte) error { return tokens.Replace(contents[0]) },
	})
}

// ExposedFiles returns Config.ExposedFiles of the configuration that the node started with.
func (r *Reloader) ExposedFiles() []string { return r.config.ExposedFiles() }
