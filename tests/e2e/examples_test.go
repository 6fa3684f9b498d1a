package e2e

import (
	"context"
	"errors"
	"fmt"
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
	t.Run("README", func(t *testing.T) { typeExamples(t, "README.md", 6) })
	t.Run("API", func(t *testing.T) { typeExamples(t, "docs/api.md", 30) })
	t.Run("Events", func(t *testing.T) { typeExamples(t, "docs/events.md", 10) })
	t.Run("Recipes", func(t *testing.T) { typeExamples(t, "docs/recipes.md", 50) })
	t.Run("Commands", func(t *testing.T) { typeExamples(t, "docs/commands.md", 9) })
	t.Run("Writes", func(t *testing.T) { typeExamples(t, "docs/explanation/writes.md", 5) })
	t.Run("CSV", func(t *testing.T) { typeExamples(t, "docs/tutorials/csv-to-dashboard.md", 5) })
	t.Run("MonitorHost", typeMonitorHost)
	t.Run("Senders", typeSenders)
	t.Run("ThreeNodes", typeThreeNodes)
	t.Run("Operation", typeOperation)
	t.Run("SingleNode", typeSingleNode)
	t.Run("Downsampling", typeDownsampling)
	t.Run("Access", typeAccess)
	t.Run("Alerts", typeAlerts)
	t.Run("Archive", typeArchive)
	t.Run("Bucket", typeBucket)
}

// typedDocuments are those whose examples TestExamples, TestAccidents, TestReleaseArchive, TestMigration and
// TestOtherStores type.
var typedDocuments = []string{
	"README.md", "docs/access.md", "docs/alerts.md", "docs/api.md", "docs/commands.md", "docs/events.md",
	"docs/explanation/writes.md", "docs/migration.md", "docs/operations.md", "docs/tutorials/first-chart.md",
	"docs/tutorials/monitor-a-host.md", "docs/tutorials/three-nodes.md", "docs/tutorials/csv-to-dashboard.md",
	"docs/operations/archive.md", "docs/operations/archive-recovery.md", "docs/operations/backup.md",
	"docs/operations/cluster.md", "docs/operations/damage.md", "docs/operations/deploy.md",
	"docs/operations/membership.md", "docs/operations/monitoring.md", "docs/operations/node.md",
	"docs/operations/replication.md", "docs/operations/retention.md", "docs/operations/sizing.md",
	"docs/operations/status.md", "docs/operations/upgrade.md", "docs/recipes.md", "docs/migration-other.md",
	"docs/tutorials/send-from-your-program.md",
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
var elsewhere = regexp.MustCompile(`^(make|go run|sudo|docker-compose|kubectl|amtool|raftmetrics prove) | --watch `)

func (e example) runsElsewhere() bool { return elsewhere.MatchString(e.typed) }

// confirmation matches a prompt with the reader's response, for which a test passes --yes.
var confirmation = regexp.MustCompile(`(?m)^.* \[y/N\] y\n`)

// failure matches output that ends in the program's error message, and so calls for an exit code other than 0.
var failure = regexp.MustCompile(`(^|\n)raftmetrics: .*\n$`)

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
	found = slices.DeleteFunc(found, example.runsElsewhere)
	if len(found) < atLeast {
		t.Fatalf("%s has %d examples, want at least %d", file, len(found), atLeast)
	}
	return found
}

// examples returns the examples of a document. In a console block, commands have a prompt and their output has none. In
// an sh block, a command's output is the comment right below it. Blocks may be indented, as in a list.
func examples(document string) (all []example) {
	blocks := regexp.MustCompile("(?ms)^( *)```(sh|console)\n(.*?)^ *```")
	for _, block := range blocks.FindAllStringSubmatch(document, -1) {
		inResponse, first := false, len(all)
		for line := range strings.Lines(block[3]) {
			line = strings.TrimPrefix(line, block[1])
			typed, isCommand := strings.CutPrefix(line, "$ ")
			text, isComment := strings.CutPrefix(line, "#")
			switch {
			case len(all) > first && unfinished(all[len(all)-1].typed):
				all[len(all)-1].typed += line
			case block[2] == "console" && !isCommand:
				all[len(all)-1].printed += line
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
	for _, documented := range []string{"8080", "8081", "8082", "8083", "8090", "9101"} {
		address, err := fleet.FreeAddress(t.Context(), fleet.Loopback)
		if err != nil {
			t.Fatal(err)
		}
		port := address[strings.LastIndexByte(address, ':')+1:]
		if m.port == "" {
			m.port = port
		}
		replaced = append(replaced, "localhost:"+documented, "localhost:"+port, "PORT="+documented, "PORT="+port,
			"--port "+documented, "--port "+port)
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

// typeAll types examples into a shell in a terminal. Each must end as documented, and print what same finds the same as
// in the document.
func (m *machine) typeAll(t *testing.T, typed []example, same func(printed, said string) bool) {
	t.Helper()
	if err := m.try(t.Context(), t, typed, same); err != nil {
		t.Error(err)
	}
}

// try is like typeAll, but returns the differences. The documents' /srv is the machine's folder.
func (m *machine) try(ctx context.Context, t *testing.T, typed []example, same func(printed, said string) bool) error {
	t.Helper()
	const mark = "=== exit code "
	var commands strings.Builder
	for _, e := range typed {
		command := strings.ReplaceAll(m.ports.Replace(e.typed), "/srv", m.folder)
		if confirmation.MatchString(e.printed) {
			command = strings.TrimSuffix(command, "\n") + " --yes\n"
		}
		commands.WriteString(command + "printf '\\n" + mark + "%d\\n' $?\n")
	}
	m.write(t, "typed.sh", commands.String())
	// The output is a terminal, but the input is not, because nobody would respond to prompts.
	terminal := exec.CommandContext(ctx, "script", "--quiet", "--return", "--command",
		"stty cols 100; sh typed.sh </dev/null", os.DevNull)
	terminal.Dir, terminal.Env = m.folder, m.environment
	shown, err := terminal.CombinedOutput()
	if err != nil {
		return fmt.Errorf("%w: %s", err, shown)
	}
	screen := strings.ReplaceAll(regexp.MustCompile(`\x1b\[[0-9;]*m|\r`).ReplaceAllString(string(shown), ""),
		m.folder, "/srv")
	var differences []error
	for _, e := range typed {
		printed, rest, _ := strings.Cut(screen, mark)
		code, rest, _ := strings.Cut(rest, "\n")
		screen = rest
		said := confirmation.ReplaceAllString(m.ports.Replace(e.printed), "")
		if failed := code != "0"; failed != failure.MatchString(said) || !same(printed, said) {
			differences = append(differences,
				fmt.Errorf("%sended with exit code %s and printed\n%s\nwant\n%s", e.typed, code, printed, said))
		}
	}
	return errors.Join(differences...)
}

// shows reports whether a command printed what the document says, after its progress. Spaces do not count, and of
// charts only the words do.
func shows(printed, said string) bool {
	if strings.Contains(said, "┤") {
		return showsWords(printed, said)
	}
	return endsIn(strings.Fields(printed), strings.Fields(said))
}

// showsWords is like shows, for output whose figures, addresses and versions vary. JSON must match in full.
func showsWords(printed, said string) bool {
	if strings.HasPrefix(said, "{") {
		return shows(printed, said)
	}
	words := func(text string) []string {
		text = regexp.MustCompile(`\S+:\d+|\(devel\)`).ReplaceAllString(text, "")
		return regexp.MustCompile(`\b[a-zA-Z_]{4,}\b|…`).FindAllString(text, -1)
	}
	return endsIn(words(printed), words(said))
}

func endsIn(printed, said []string) bool {
	pattern := regexp.MustCompile(` ?… ?`).ReplaceAllString(regexp.QuoteMeta(strings.Join(said, " ")), ".*")
	return regexp.MustCompile(pattern + "$").MatchString(strings.Join(printed, " "))
}
