package promconfig

import (
	"fmt"
	"strings"
	"testing"
)

func TestRemoteWrite(t *testing.T) {
	s, _ := open(t)
	s.Features.RemoteWrite = true
	f := func(section, names, message string) {
		t.Helper()
		err := s.Use([]byte("remote_write: "+section), nil, nil)
		var got []string
		for _, entry := range s.Current().Config.RemoteWriteConfigs {
			got = append(got, entry.Name)
		}
		shown, _ := s.Current().Redacted()
		said := fmt.Sprint(err, s.Current().Err, s.Current().Skipped, shown)
		if strings.Join(got, " ") != names || !strings.Contains(said, message) || strings.Contains(said, "hunter2") {
			t.Errorf("entries %q and %q, want %q and %q", got, said, names, message)
		}
	}
	f("[{name: a, url: 'http://a'}, {name: b, url: 'http://b', write_relabel_config: []}]", "a", "did you mean")
	f("[{name: b, url: 'http://b', queue_config: {max_shards: 5}}]", "b", "line 1: max_shards has no effect")
	f("[{name: b, url: 'http://b', queue_config: {shard_by_labels: [job]}}]", "b", "shard_by_labels has no effect")
	f("[{name: b, url: 'http://b', protobuf_message: io.prometheus.write.v2.Request, mode: stateless}]", "b",
		"mode has no effect")
	f("[{name: c, url: 'http://u:hunter2@c/?token=hunter2', headers: {A: hunter2}}]", "c", "remote_write")
	f("[{name: d, url: 'http://u:hunter2@d:x'}]", "c", "remote_write, line 1")
	f("[{name: c, url: 'http://hunter2@c/hunter2?p=hunter2#hunter2'}]", "c", "url: http://c/(hidden)")
	f("[{name: d, url: 'http://d:x/a hunter2?p=hunter2'}]", "c", "invalid port")
	f("[{name: d, url: '10.0.0.1:8086/write?p=hunter2'}]", "c", "remote_write, line 1")
	f("[{name: d, uri: 'http://d/?p=hunter2'}]", "c", "line 1")
	f("['http://d/?p=hunter2']", "c", "line 1")
	f("[{name: d, url: 'd:9090'}]", "c", "must begin with http")
	f("[{name: d, url: 'http://d'}, {name: d, url: 'http://e'}]", "c", "another entry has the name")
	f("[null]", "c", "is empty")
	f("{url: 'http://d'}", "c", "is not a list")
	f("[]", "", "")
}
