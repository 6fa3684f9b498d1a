// Package console holds the web console: static files that call the node's own API from the browser. There is no build
// step and no dependency on another host. The entry point is static/app.js, and each page has a file named after it.
package console

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig/hostalerts"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
)

// ContentSecurityPolicy restricts the console to the node that served it.
const ContentSecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; " +
	"img-src 'self'; connect-src 'self'; " +
	"form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

// contentTypes maps the console's file extensions to content types. Package mime would depend on the machine and load
// all of its types.
var contentTypes = map[string]string{
	".css":  "text/css; charset=utf-8",
	".html": "text/html; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".svg":  "image/svg+xml",
}

// File is one file of the console. Body must not be changed.
type File struct {
	Body        []byte
	ContentType string
	ETag        string // changes with the body
}

//go:embed static
var static embed.FS

// Files returns all files by name; the page itself is index.html.
func Files() (map[string]File, error) {
	files := map[string]File{"hostalerts.yml": newFile([]byte(hostalerts.Rules), "application/yaml")}
	err := fs.WalkDir(static, "static", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		body, err := static.ReadFile(name)
		if err != nil {
			return err
		}
		body = bytes.Replace(body, []byte("AGGREGATIONS"), []byte(strings.Join(aggregate.AggregationNames(), " ")), 1)
		contentType, ok := contentTypes[path.Ext(name)]
		if !ok {
			return fmt.Errorf("console: %s has no content type", name)
		}
		files[strings.TrimPrefix(name, "static/")] = newFile(body, contentType)
		return nil
	})
	return files, err
}

// formerStyleSheets are those that the pages of earlier releases load, beside modules that no longer exist. Behind a
// load balancer such a page can reach this node. None of its scripts runs then, so only a style can tell its reader.
var formerStyleSheets = []string{
	"alerts.css", "chart.css", "cluster.css", "dashboards.css", "explore.css", "metrics.css", "parts.css",
	"rules.css", "targets.css",
}

const reloadNotice = `main::before { content: "The console is being upgraded. Reload the page."; }`

// Former returns what stands in for a file that only earlier releases have.
func Former(name string) (File, bool) {
	if !slices.Contains(formerStyleSheets, name) {
		return File{}, false
	}
	return newFile([]byte(reloadNotice), contentTypes[".css"]), true
}

func newFile(body []byte, contentType string) File {
	digest := sha256.Sum256(body)
	return File{Body: body, ContentType: contentType, ETag: `"` + hex.EncodeToString(digest[:8]) + `"`}
}
