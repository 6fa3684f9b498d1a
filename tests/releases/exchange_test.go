package releases

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"regexp"
	"strconv"
	"strings"
)

// exchange is a request or a run of the program, as written in a file, with its response.
type exchange struct {
	request  string
	response response
}

// response is what came back, in the form that encoding/json decodes, with json.Number.
type response struct {
	status int // the exit code of a run
	header map[string]any
	body   any
	absent bool // there is no such route or command, so no program uses it; not in files
}

// responseMark begins the lines of a response: its status and headers, then the body.
const responseMark = "= "

// parse reads exchanges from a file's content. Empty lines separate them, and # begins a comment.
func parse(text string) (list []exchange, err error) {
	for block := range strings.SplitSeq(strings.TrimSpace(text), "\n\n") {
		if strings.HasPrefix(block, "#") {
			continue
		}
		var e exchange
		request, responseText, _ := strings.Cut(block, "\n"+responseMark)
		e.request = request
		if responseText != "" {
			if e.response, err = parseResponse(responseText); err != nil {
				return nil, fmt.Errorf("%s: %w", request, err)
			}
		}
		list = append(list, e)
	}
	return list, nil
}

func parseResponse(text string) (a response, err error) {
	head, body, _ := strings.Cut(text, "\n")
	status, header, _ := strings.Cut(head, " ")
	if a.status, err = strconv.Atoi(status); err != nil {
		return a, err
	}
	if header != "" {
		decoded, err := decode(header)
		if err != nil {
			return a, err
		}
		a.header, _ = decoded.(map[string]any)
	}
	if body != "" {
		a.body, err = decode(body)
	}
	return a, err
}

// String returns the exchange as parse reads it.
func (e exchange) String() string {
	text := e.request + "\n" + responseMark + strconv.Itoa(e.response.status)
	if len(e.response.header) > 0 {
		text += " " + encode(e.response.header)
	}
	if e.response.body != nil {
		text += "\n" + encode(e.response.body)
	}
	return text + "\n"
}

func decode(text string) (value any, err error) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	if err := d.Decode(&value); err != nil {
		return nil, err
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("more than one JSON value")
	}
	return value, nil
}

func encode(value any) string {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(value); err != nil {
		panic(err) // it was decoded from JSON
	}
	return strings.TrimSuffix(b.String(), "\n")
}

// read returns the content of a response by its type: JSON as it is, lines as a list, metrics as an object, and for any
// other type only the type.
func read(contentType, text string) any {
	media, options, _ := mime.ParseMediaType(contentType)
	switch {
	case text == "":
		return nil
	case options["version"] == "0.0.4":
		return metricsIn(text)
	case media == "application/json", media == "application/x-ndjson", media == "text/csv", media == "text/plain":
		return linesOf(text)
	}
	return "(" + media + ")"
}

// linesOf returns text as a JSON value, or its lines, each as a JSON value if all are.
func linesOf(text string) any {
	if value, err := decode(text); err == nil {
		return value
	}
	var values, lines []any
	for line := range strings.SplitSeq(strings.TrimSuffix(text, "\n"), "\n") {
		lines = append(lines, line)
		if value, err := decode(line); err == nil {
			values = append(values, value)
		}
	}
	if len(values) == len(lines) {
		return values
	}
	return lines
}

var (
	ownMetric = regexp.MustCompile(`(?m)^(raftmetrics_\w+)(?:\{(.*)\})? `)
	labelName = regexp.MustCompile(`(\w+)="`)
	// helpWord finds what a page of help names: flags, variables and commands.
	helpWord = regexp.MustCompile(`--[a-z][a-z-]+|\b[A-Z]+_[A-Z_]+\b|(?m:^  [a-z]+)(?:  |$)`)
)

// metricsIn returns the names of the node's own metrics, and of their labels.
func metricsIn(text string) any {
	names := map[string]any{}
	for _, found := range ownMetric.FindAllStringSubmatch(text, -1) {
		labels, _ := names[found[1]].(map[string]any)
		if labels == nil {
			labels = map[string]any{}
			names[found[1]] = labels
		}
		for _, label := range labelName.FindAllStringSubmatch(found[2], -1) {
			labels[label[1]] = true
		}
	}
	return names
}

// namesIn returns what a page of help names.
func namesIn(help string) any {
	names := map[string]any{}
	for _, word := range helpWord.FindAllString(help, -1) {
		names[strings.TrimSpace(word)] = true
	}
	return names
}
