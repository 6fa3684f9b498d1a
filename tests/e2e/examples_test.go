package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

// TestExamples runs the documentation's examples in a terminal, in order, and compares their output with the documented
// output.
func TestExamples(t *testing.T) {
	t.Run("README", func(t *testing.T) { typeExamples(t, "README.md", 3) })
	t.Run("API", func(t *testing.T) { typeExamples(t, "docs/api.md", 30) })
	t.Run("Events", func(t *testing.T) { typeExamples(t, "docs/events.md", 10) })
	t.Run("Commands", func(t *testing.T) { nodetest.Long(t); typeExamples(t, "docs/commands.md", 9) })
	t.Run("Operation", typeOperation)
	t.Run("Access", typeAccess)
	t.Run("Alerts", typeAlerts)
	t.Run("Archive", typeArchive)
}

// typedDocuments are those whose examples TestExamples and TestMigration type.
var typedDocuments = []string{
	"README.md", "docs/access.md", "docs/alerts.md", "docs/api.md", "docs/archive.md", "docs/commands.md",
	"docs/events.md", "docs/migration.md", "docs/operations.md",
}

// TestAllExamplesAreRun finds documents with examples that no test runs.
func TestAllExamplesAreRun(t *testing.T) {
	root := filepath.Join("..", "..")
	var paths, typed []string
	for _, pattern := range []string{"*.md", "docs/*.md", "docs/*/*.md"} {
		matches, err := filepath.Glob(filepath.Join(root, pattern))
		if err != nil {
			t.Fatal(err)
		}
		paths = append(paths, matches...)
	}
	for _, file := range typedDocuments {
		typed = append(typed, documentPages(t, file)...)
	}
	for _, path := range paths {
		name, err := filepath.Rel(root, path)
		if err != nil {
			t.Fatal(err)
		}
		if found := readExamples(t, name, 0); len(found) > 0 && !slices.Contains(typed, filepath.ToSlash(name)) {
			t.Errorf("no test types the examples of %s, such as %s", name, found[0].typed)
		}
	}
}

// example is a command, and what a document says that it prints; "…" stands for any text.
type example struct {
	typed, printed string
	// before are the commands above it in the same block.
	before string
}

// elsewhere are commands that other tests run, or that need programs or machines which a test has not.
var elsewhere = regexp.MustCompile(`^(make|docker-compose|kubectl|amtool|raftmetrics prove) | --watch `)

func readPage(t *testing.T, file string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join("..", "..", file))
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

// documentPages returns file and, if it is the index of a folder with the same name, the pages in its table, in order.
func documentPages(t *testing.T, file string) []string {
	t.Helper()
	folder := strings.TrimSuffix(file, ".md")
	row := regexp.MustCompile(`(?m)^\| \[[^]]+\]\(` + regexp.QuoteMeta(filepath.Base(folder)) + `(/[\w-]+\.md)\)`)
	files := []string{file}
	for _, match := range row.FindAllStringSubmatch(readPage(t, file), -1) {
		files = append(files, folder+match[1])
	}
	return files
}

// readExamples returns the examples that are to be typed, from all pages of a document.
func readExamples(t *testing.T, file string, atLeast int) []example {
	t.Helper()
	var found []example
	for _, page := range documentPages(t, file) {
		found = append(found, examples(readPage(t, page))...)
	}
	found = slices.DeleteFunc(found, func(e example) bool {
		return elsewhere.MatchString(e.typed)
	})
	if len(found) < atLeast {
		t.Fatalf("%s has %d examples, want at least %d", file, len(found), atLeast)
	}
	return found
}

// examples returns the examples of a document. In a console block, commands have a prompt and their output has none. In
// an sh block, a command's output is the comment right below it.
func examples(document string) (all []example) {
	for _, block := range regexp.MustCompile("(?ms)^```(sh|console)\n(.*?)^```").FindAllStringSubmatch(document, -1) {
		inResponse, first := false, len(all)
		for line := range strings.Lines(block[2]) {
			typed, isCommand := strings.CutPrefix(line, "$ ")
			text, isComment := strings.CutPrefix(line, "#")
			switch {
			case block[1] == "console" && !isCommand:
				all[len(all)-1].printed += line
			case len(all) > first && unfinished(all[len(all)-1].typed):
				all[len(all)-1].typed += line
			case strings.TrimSpace(line) == "":
				inResponse = false
			case !isComment:
				above := ""
				if len(all) > first {
					above = all[len(all)-1].before + all[len(all)-1].typed
				}
				all = append(all, example{typed: typed, before: above})
				inResponse = true
			case inResponse:
				all[len(all)-1].printed += text
			}
		}
	}
	return all
}

// unfinished reports whether the command goes on in the next line.
func unfinished(typed string) bool {
	return strings.Count(typed, "'")%2 == 1 || strings.Count(typed, `"`)%2 == 1 || strings.HasSuffix(typed, "|\n") ||
		strings.HasSuffix(typed, "\\\n") ||
		(strings.Contains(typed, "<<END\n") || strings.Contains(typed, "<<'END'\n")) &&
			!strings.HasSuffix(typed, "\nEND\n")
}

func typeExamples(t *testing.T, file string, atLeast int) {
	t.Helper()
	found := readExamples(t, file, atLeast)
	m := newMachine(t)
	start(t, t.TempDir(), "PORT="+m.port)
	m.typeAll(t, found, shows)
}

// machine is where examples are typed: a folder that has the program in bin. Free ports stand for those in the
// documents.
type machine struct {
	folder      string
	port        string // for 8080
	ports       *strings.Replacer
	environment []string
}

func newMachine(t *testing.T) *machine {
	t.Helper()
	for _, needed := range [][2]string{{"curl", "curl"}, {"openssl", "openssl"}, {"script", "bsdutils"}} {
		tool.Find(t, needed[0], needed[1])
	}
	m := &machine{folder: t.TempDir()}
	var replaced []string
	for _, documented := range []string{"8080", "8081", "8082", "8083"} {
		address, err := fleet.FreeAddress(t.Context(), fleet.Loopback)
		if err != nil {
			t.Fatal(err)
		}
		port := address[strings.LastIndexByte(address, ':')+1:]
		if m.port == "" {
			m.port = port
		}
		replaced = append(replaced, "localhost:"+documented, "localhost:"+port, "PORT="+documented, "PORT="+port,
			"worker-3:"+documented, "localhost:"+port)
	}
	m.ports = strings.NewReplacer(replaced...)
	m.environment = []string{"PATH=" + filepath.Join(m.folder, "bin") + ":" + os.Getenv("PATH"), "HOME=" +
		m.folder, "PORT=" + m.port, "TERM=xterm", "LC_ALL=C.UTF-8"}
	m.write(t, ".curlrc", "fail-with-body\nno-progress-meter\n") // so that an error has an exit code
	if err := os.Symlink(filepath.Dir(nodetest.Binary()), filepath.Join(m.folder, "bin")); err != nil {
		t.Fatal(err)
	}
	return m
}

func (m *machine) write(t *testing.T, name, content string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(m.folder, name), []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

// typeAll types examples into a shell in a terminal. Each must succeed and print what same finds the same as in the
// document.
func (m *machine) typeAll(t *testing.T, typed []example, same func(printed, said string) bool) {
	t.Helper()
	const mark = "=== exit code "
	var commands strings.Builder
	for _, e := range typed {
		commands.WriteString(m.ports.Replace(e.typed) + "printf '\\n" + mark + "%d\\n' $?\n")
	}
	m.write(t, "typed.sh", commands.String())
	// The output is a terminal, but the input is not, because nobody would respond to prompts.
	terminal := exec.CommandContext(t.Context(), "script", "--quiet", "--return", "--command",
		"stty cols 100; sh typed.sh </dev/null", os.DevNull)
	terminal.Dir, terminal.Env = m.folder, m.environment
	shown, err := terminal.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, shown)
	}
	screen := strings.ReplaceAll(regexp.MustCompile(`\x1b\[[0-9;]*m|\r`).ReplaceAllString(string(shown), ""),
		m.folder, "/srv")
	for _, e := range typed {
		printed, rest, _ := strings.Cut(screen, mark)
		code, rest, _ := strings.Cut(rest, "\n")
		screen = rest
		if code != "0" || !same(printed, e.printed) {
			t.Errorf("%sended with exit code %s and printed\n%s\nwant\n%s", e.typed, code, printed, e.printed)
		}
	}
}

// shows reports whether a command printed what the document says, after its progress. Spaces do not count, and of
// charts only the words do.
func shows(printed, said string) bool {
	if strings.Contains(said, "┤") {
		return showsWords(printed, said)
	}
	return endsIn(strings.Fields(printed), strings.Fields(said))
}

// showsWords is like shows, for output whose figures, addresses and versions vary.
func showsWords(printed, said string) bool {
	words := func(text string) []string {
		text = regexp.MustCompile(`\S+:\d+|\(devel\)`).ReplaceAllString(text, "")
		return regexp.MustCompile(`\b[a-zA-Z_]{4,}\b|…`).FindAllString(text, -1)
	}
	return endsIn(words(printed), words(said))
}

func endsIn(printed, said []string) bool {
	pattern := strings.ReplaceAll(regexp.QuoteMeta(strings.Join(said, " ")), "…", ".*")
	return regexp.MustCompile(pattern + "$").MatchString(strings.Join(printed, " "))
}
