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
	"maps"
	"path"
	"regexp"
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
	Immutable   bool   // its path has the hash of all files, so no release has another body there
}

//go:embed static
var static embed.FS

// Page is the path of the only file that a browser requests on every visit.
const Page = "index.html"

// reference matches an attribute of the page that names a file.
var reference = regexp.MustCompile(`\b(src|href)="([^"#]+)"`)

// Files returns all files by their paths below /ui/. Each but the page has two: NAME, and HASH/NAME, to which the page
// refers. Modules import each other by relative paths, so all share one hash.
func Files() (map[string]File, error) {
	sources, err := readSources()
	if err != nil {
		return nil, err
	}
	hash := hashOf(sources)
	files := maps.Clone(sources)
	for name, file := range sources {
		if name == Page {
			files[name] = newFile(reference.ReplaceAll(file.Body, []byte(`$1="`+hash+`/$2"`)), file.ContentType)
			continue
		}
		file.Immutable = true
		files[hash+"/"+name] = file
	}
	return files, nil
}

// hashOf includes the policy, which browsers cache with the files.
func hashOf(files map[string]File) string {
	list := []byte(ContentSecurityPolicy)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		list = fmt.Appendln(list, name, files[name].ContentType, files[name].ETag)
	}
	return digestOf(list)
}

func readSources() (map[string]File, error) {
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

func newFile(body []byte, contentType string) File {
	return File{Body: body, ContentType: contentType, ETag: `"` + digestOf(body) + `"`}
}

func digestOf(data []byte) string {
	digest := sha256.Sum256(data)
	return hex.EncodeToString(digest[:8])
}
