package data

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// SQLBodyBytesMax bounds a statement and its parameters in JSON.
const SQLBodyBytesMax = 256 << 10

// sqlRequest is a statement with the values of $1, $2 and so on.
type sqlRequest struct {
	text       string
	parameters []statement.Parameter
}

// withURLParameters returns a statement with the values of param, which are strings.
func withURLParameters(text string, p params.Params) sqlRequest {
	req := sqlRequest{text: text}
	for _, value := range p.All("param") {
		req.parameters = append(req.parameters, statement.Parameter{Text: value})
	}
	return req
}

// parseSQLBody parses a plain statement, or a JSON object. No statement begins with a brace.
func parseSQLBody(body []byte, p params.Params) (sqlRequest, error) {
	const expected = `an object such as {"statement": "SELECT $1", "parameters": ["a"]}`
	switch {
	case !bytes.HasPrefix(bytes.TrimSpace(body), []byte("{")):
		return withURLParameters(string(body), p), nil
	case len(body) > SQLBodyBytesMax:
		return sqlRequest{}, fault.Field("body", "has more than "+strconv.Itoa(SQLBodyBytesMax)+" bytes",
			"fewer or shorter parameters")
	case p.All("param") != nil:
		return sqlRequest{}, fault.Field("param", "is given beside a JSON body", "all values in its parameters")
	}
	var given struct {
		Statement  string `json:"statement"`
		Parameters []any  `json:"parameters"`
	}
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.UseNumber()
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&given); err != nil {
		if wrong, is := errors.AsType[*json.UnmarshalTypeError](err); is {
			return sqlRequest{}, fault.Field("body", "has a JSON "+wrong.Value+" in "+wrong.Field, expected)
		}
		return sqlRequest{}, fault.Field("body", "is not valid: "+fault.Shorten(err.Error()), expected)
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return sqlRequest{}, fault.Field("body", "continues after its object", expected)
	}
	req := sqlRequest{text: given.Statement}
	for i, value := range given.Parameters {
		parameter, ok := scalarParameter(value)
		if elements, isArray := value.([]any); isArray {
			parameter, ok = arrayParameter(elements)
		}
		if !ok {
			return sqlRequest{}, fault.Field("$"+strconv.Itoa(i+1), "is an object or a nested array",
				"a string, a number, a boolean, null, or an array of those")
		}
		req.parameters = append(req.parameters, parameter)
	}
	return req, nil
}

// scalarParameter converts a JSON value other than an array or an object. A string takes its type from the context.
func scalarParameter(value any) (_ statement.Parameter, ok bool) {
	switch v := value.(type) {
	case nil:
		return statement.Parameter{Null: true}, true
	case string:
		return statement.Parameter{Text: v}, true
	case bool:
		return statement.Parameter{Type: statement.Boolean, Text: strconv.FormatBool(v)}, true
	case json.Number:
		return statement.Parameter{Type: typeOfNumber(v), Text: v.String()}, true
	}
	return statement.Parameter{}, false
}

// typeOfNumber returns the narrowest type, since functions such as round take no BIGINT.
func typeOfNumber(number json.Number) statement.Type {
	switch whole, err := number.Int64(); {
	case strings.ContainsAny(number.String(), ".eE"):
		return statement.Float64
	case err != nil: // A double would lose digits.
		return statement.Unknown
	case whole == int64(int32(whole)):
		return statement.Int32
	}
	return statement.Int64
}

// arrayParameter converts an array of scalars. Numbers get their widest type, and mixed elements are strings.
func arrayParameter(elements []any) (_ statement.Parameter, ok bool) {
	texts, types := make([]string, len(elements)), map[statement.Type]bool{}
	for i, value := range elements {
		switch element, ok := scalarParameter(value); {
		case !ok:
			return statement.Parameter{}, false
		case element.Null:
			texts[i] = "NULL"
		default:
			texts[i] = pgsql.QuoteElement(element.Text)
			types[element.Type] = true
		}
	}
	array := statement.Parameter{Type: statement.Array, Text: "{" + strings.Join(texts, ",") + "}"}
	if types[statement.Unknown] || (types[statement.Boolean] && len(types) > 1) {
		return array, true
	}
	for _, wider := range []statement.Type{statement.Boolean, statement.Int32, statement.Int64, statement.Float64} {
		if types[wider] {
			array.Type = wider | statement.Array
		}
	}
	return array, true
}
