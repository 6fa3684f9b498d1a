package importer

import (
	"strings"
	"testing"
)

func TestImportWithConstantTags(t *testing.T) {
	f := func(content, args string, code int, stored string) {
		t.Helper()
		s := newStore()
		if got, out := s.run(t, content, strings.Fields(args)...); got != code || s.text() != stored {
			t.Errorf("%s: exit code %d, want %d: %s\n got %s\nwant %s", args, got, code, out, s.text(), stored)
		}
	}
	const table, at = "timestamp,value\n1767323045,1\n", "@1767323045=1"
	f(table, write(t, "b.csv", table)+" --metric m --tag s={file}", 0, `m{s="b"}`+at+` m{s="file"}`+at)
	other := write(t, "file.txt", table)
	f(table, other+" --metric m --tag s={file}", 2, "")
	f(table, other+" "+other+" --metric m", 2, "")
	f(table, "missing.csv --metric m", 1, "")
	f(table, "--metric m --tag s=", 2, "")
	f(table, "--metric m --tag s=a --tag s=b", 2, "")
	f("timestamp,value,s\n1767323045,1,own\n", "--metric m --tag s=a", 0, `m{exported_s="own",s="a"}`+at)
	f("timestamp,value,on=1\n1767323045,1,0\n", "--metric m --tag on=1", 0, `m{on\=1="0"}`+at)
	f(`m{le="5"} 1 1767323045`+"\n", "--normalize-bounds --tag s=a", 0, `m{le="5.0",s="a"}`+at)
}
