package duck_test

import (
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

func TestInformationSchemaListsMetrics(t *testing.T) {
	s := newSource()
	s.tables["tables"] = s.tables["mem"]
	expectCSV(t, s, "SELECT information_schema.tables.table_name FROM information_schema.tables ORDER BY 1",
		"table_name\ncpu\nhttp.time\nmem\ntables")
	expectCSV(t, s, "SELECT count(*) AS n FROM INFORMATION_SCHEMA.tables t(a, b) WHERE b = current_schema()", "n\n4")
	expectCSV(t, s, "SELECT ordinal_position AS n, c.column_name, data_type FROM information_schema.columns c "+
		"WHERE table_name IN ('mem', 'mem', 'none') ORDER BY 1",
		"n,column_name,data_type\n1,time,TIMESTAMP\n2,value,DOUBLE\n3,host,VARCHAR")
	expectCSV(t, s, "SELECT table_name, table_type FROM information_schema.tables JOIN information_schema.columns "+
		"USING (table_name) WHERE column_name = 'zone'", "table_name,table_type\ncpu,BASE TABLE")
	for _, condition := range []string{"= 'public'", "= 'main'", "IN ('main', 'public')"} {
		expectCSV(t, s, "SELECT count(*) AS n FROM information_schema.tables JOIN information_schema.columns c "+
			"USING (table_schema, table_name) WHERE column_name = 'time' AND c.table_schema "+condition, "n\n4")
	}
	if len(s.aggregates)+s.pages > 0 {
		t.Errorf("%+v, want no read of the metric that is called tables", s)
	}
}

func TestQualifiedColumnsSelectSamples(t *testing.T) {
	s := newSource()
	expectCSV(t, s, "SELECT public.cpu.value FROM public.cpu WHERE public.cpu.host = 'b'", "value\n4.0\n6.0")
	if len(s.read) != 1 || len(s.read[0].Tags) != 1 {
		t.Errorf("read %+v, want one host", s.read)
	}
}

func TestErrorOfPivotShowsTheFormThatWorks(t *testing.T) {
	_, err := run(t, newSource(), "PIVOT cpu ON host USING avg(value)", statement.CSV)
	if fault.KindOf(err) != fault.Invalid {
		t.Fatalf("%v, want Invalid", err)
	}
	_, form, _ := strings.Cut(fault.From(err).Message(), ": ")
	expectCSV(t, newSource(), form+" ORDER BY time LIMIT 1", "time,a,b\n1970-01-01T00:00:00.000000Z,1.0,4.0")
}
