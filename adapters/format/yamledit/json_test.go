package yamledit

import (
	"strings"
	"testing"
)

func TestJSONStaysJSON(t *testing.T) {
	const text = `{"z":[1.50,-0,1e3,true,null,[],{}],"a":{"<b>":"\u00e4\u2028\"\n\u0001","n":"1"}}`
	const want = `{
  "z": [
    1.50,
    -0,
    1e3,
    true,
    null,
    [],
    {}
  ],
  "a": {
    "<b>": "ä\u2028\"\n\u0001",
    "n": "1"
  }
}
`
	d, err := Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	var got strings.Builder
	if err := d.Write(&got); err != nil || got.String() != want {
		t.Errorf("Write = %s, %v, want %s", &got, err, want)
	}
}
