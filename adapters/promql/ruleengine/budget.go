package ruleengine

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	texttemplate "text/template"
	"time"

	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/template"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Limits of one expansion of a template.
const (
	// textBytesMax bounds the output, and each intermediate string.
	textBytesMax = 1 << 20
	// workBytesMax bounds the total size of all values. Each command and each iteration costs another stepBytes.
	workBytesMax = 64 << 20
	stepBytes    = 64
	// sampleBytes is the approximate memory of a sample in a query result, excluding its label strings.
	sampleBytes = 400
	// stackActionsMax bounds the depth of template calls times the actions of the template, and so the stack.
	stackActionsMax = 2 * rule.TemplateActionsMax
	// matchStepsMax bounds the states of a regular expression times the bytes of the string.
	matchStepsMax = 1 << 28
	// widthMax is the greatest width that package fmt takes from an argument.
	widthMax = 1e6
)

var errBudget = errors.New("the template exceeds its limits: 1 MiB of text, and about a million steps")

// budget bounds the time and the memory of one expansion of an instrumented template.
type budget struct {
	ctx     context.Context //nolint:containedctx // functions of templates get no context
	actions int             // of the template

	work, output, depth int
}

// funcs returns the functions of instrumented templates, and replacements for those that could exceed the budget in one
// call.
func (b *budget) funcs() texttemplate.FuncMap {
	return texttemplate.FuncMap{
		valueFunc: b.value, emitFunc: b.emit, stepFunc: b.step, depthFunc: b.descend,
		"printf": b.printf, "args": b.args, "match": b.match, "reReplaceAll": b.replaceAll,
		"print": b.boundVariadic(fmt.Sprint), "println": b.boundVariadic(fmt.Sprintln),
		"html": b.boundVariadic(texttemplate.HTMLEscaper),
		"js":   b.boundVariadic(texttemplate.JSEscaper), "urlquery": b.boundVariadic(texttemplate.URLQueryEscaper),
	}
}

func (b *budget) charge(bytes int) error {
	b.work += stepBytes + bytes
	if b.work > workBytesMax {
		return errBudget
	}
	return context.Cause(b.ctx)
}

func (b *budget) step() (string, error) { return "", b.charge(0) }

func (b *budget) descend(levels int) (string, error) {
	b.depth += levels
	if b.depth*b.actions > stackActionsMax {
		return "", errBudget
	}
	return "", b.charge(0)
}

func (b *budget) value(v any) (any, error) {
	size := 0
	if value := reflect.ValueOf(v); value.Kind() == reflect.String {
		size = value.Len()
	}
	if size > textBytesMax {
		return nil, errBudget
	}
	return v, b.charge(size)
}

func (b *budget) emit(v any) (any, error) {
	b.output += printedSize(v)
	if b.output > textBytesMax {
		return nil, errBudget
	}
	return v, b.charge(0)
}

// printedSize returns the bytes that a value takes in the output.
func printedSize(v any) int {
	if text, is := v.(string); is {
		return len(text)
	}
	if value := reflect.Indirect(reflect.ValueOf(v)); value.IsValid() { // Templates print what a pointer refers to.
		return len(fmt.Sprint(value))
	}
	return len("<no value>")
}

// chargeArguments charges the printed size of arguments, and returns it.
func (b *budget) chargeArguments(arguments []any) (total int, err error) {
	for _, v := range arguments {
		total += printedSize(v)
		if total > textBytesMax {
			return 0, errBudget
		}
	}
	return total, b.charge(total)
}

// boundVariadic bounds a function that prints any number of arguments.
func (b *budget) boundVariadic(join func(...any) string) func(...any) (string, error) {
	return func(arguments ...any) (string, error) {
		if _, err := b.chargeArguments(arguments); err != nil {
			return "", err
		}
		return join(arguments...), nil
	}
}

// args is Prometheus' function of that name. Without a bound it could nest a value in itself, which takes exponential
// time to print.
func (b *budget) args(arguments ...any) (map[string]any, error) {
	named := make(map[string]any, len(arguments))
	for i, v := range arguments {
		named["arg"+strconv.Itoa(i)] = v
	}
	_, err := b.chargeArguments(arguments)
	return named, err
}

var (
	verbFlags = regexp.MustCompile(`%[^a-zA-Z%]*`)
	widths    = regexp.MustCompile(`[0-9]+|\*`)
)

// printf rejects a format whose result could exceed the budget: each verb may print any argument, and pad each of its
// elements.
func (b *budget) printf(format string, arguments ...any) (string, error) {
	size, err := b.chargeArguments(arguments)
	if err != nil {
		return "", err
	}
	elements := 1
	for _, v := range arguments {
		switch reflect.Indirect(reflect.ValueOf(v)).Kind() {
		case reflect.Map, reflect.Slice, reflect.Struct:
			elements = size
		default:
		}
	}
	most := 0.0
	for _, flags := range verbFlags.FindAllString(format, -1) {
		most += float64(size)
		for _, text := range widths.FindAllString(flags, -1) {
			width, err := strconv.ParseFloat(text, 64)
			if err != nil {
				width = widthMax
			}
			most += width * float64(elements)
		}
	}
	if most > workBytesMax/8 { // Verbs such as %q make a string several times as long.
		return "", errBudget
	}
	return fmt.Sprintf(format, arguments...), nil
}

// compile compiles a regular expression, unless it would take long on the text.
func (b *budget) compile(pattern, text string) (*regexp.Regexp, error) {
	if len(pattern) > textBytesMax/8 {
		return nil, errBudget
	}
	states := metric.PatternStates(pattern)
	if states > textBytesMax/8 || states*len(text) > matchStepsMax {
		return nil, errBudget
	}
	return regexp.Compile(pattern)
}

func (b *budget) match(pattern, text string) (bool, error) {
	re, err := b.compile(pattern, text)
	return err == nil && re.MatchString(text), err
}

// replaceAll is Prometheus' reReplaceAll. A dry run bounds the result, and the time, which may be quadratic.
func (b *budget) replaceAll(pattern, replacement, text string) (string, error) {
	re, err := b.compile(pattern, text)
	if err != nil {
		return "", err
	}
	references, most := strings.Count(replacement, "$"), 0
	re.ReplaceAllStringFunc(text, func(match string) string {
		most += len(replacement) + references*len(match)
		if most > workBytesMax/8 || b.ctx.Err() != nil {
			panic(errBudget) // The only way to stop the search. text/template turns it into an error.
		}
		return ""
	})
	return re.ReplaceAllString(text, replacement), nil
}

// query returns a function that charges the results of next.
func (b *budget) query(next template.QueryFunc) template.QueryFunc {
	return func(ctx context.Context, text string, at time.Time) (promql.Vector, error) {
		found, err := next(ctx, text, at)
		if err != nil {
			return nil, err
		}
		size := 0
		for _, s := range found {
			size += sampleBytes + int(s.Metric.ByteSize())
		}
		return found, b.charge(size)
	}
}
