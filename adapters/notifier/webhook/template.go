package webhook

import (
	"encoding/json"
	"errors"
	"io"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"text/template"
	"time"

	"github.com/prometheus/common/helpers/templates"
	"golang.org/x/text/cases"
	"golang.org/x/text/language"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// bodyBytesMax bounds what a template writes.
const bodyBytesMax = 1 << 20

// functions are those of Alertmanager's templates.
var functions = template.FuncMap{
	"toUpper":      strings.ToUpper,
	"toLower":      strings.ToLower,
	"title":        func(text string) string { return cases.Title(language.AmericanEnglish, cases.NoLower).String(text) },
	"trimSpace":    strings.TrimSpace,
	"join":         func(separator string, texts []string) string { return strings.Join(texts, separator) },
	"match":        regexp.MatchString,
	"safeHtml":     func(text string) string { return text },
	"safeUrl":      func(text string) string { return text },
	"urlUnescape":  url.QueryUnescape,
	"stringSlice":  func(texts ...string) []string { return texts },
	"list":         func(values ...any) []any { return values },
	"append":       func(to []any, values ...any) []any { return append(slices.Clip(to), values...) },
	"dict":         dict,
	"date":         func(layout string, at time.Time) string { return at.Format(layout) },
	"since":        time.Since,
	"reReplaceAll": replaceAll,
	"tz": func(zone string, at time.Time) (time.Time, error) {
		place, err := time.LoadLocation(zone)
		if err != nil {
			return at, err
		}
		return at.In(place), nil
	},
	"humanizeDuration": templates.HumanizeDuration,
	"toJson": func(value any) (string, error) {
		text, err := json.Marshal(value)
		return string(text), err
	},
}

func replaceAll(pattern, by, text string) (string, error) {
	compiled, err := regexp.Compile(pattern)
	if err != nil {
		return "", err
	}
	return compiled.ReplaceAllString(text, by), nil
}

func dict(pairs ...any) (map[string]any, error) {
	if len(pairs)%2 != 0 {
		return nil, errors.New("dict needs a value for each key")
	}
	made := map[string]any{}
	for i := 0; i < len(pairs); i += 2 {
		key, ok := pairs[i].(string)
		if !ok {
			return nil, errors.New("the keys of dict are texts")
		}
		made[key] = pairs[i+1]
	}
	return made, nil
}

// parse returns the template, in which labels that an alert does not have are empty.
func parse(text string) (*template.Template, error) {
	t, err := template.New("webhook").Funcs(functions).Option("missingkey=zero").Parse(text)
	if err != nil {
		return nil, fault.New(fault.Invalid, "invalid_template", "the template cannot be used: "+err.Error())
	}
	return t, nil
}

// limited refuses to write more than left bytes.
type limited struct {
	to   io.Writer
	left int
}

// Write implements io.Writer.
func (l *limited) Write(p []byte) (int, error) {
	if l.left -= len(p); l.left < 0 {
		return 0, errors.New("the message is longer than 1 MiB")
	}
	return l.to.Write(p)
}
