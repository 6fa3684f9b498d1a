package lineprotocol_test

import (
	"fmt"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/format/lineprotocol"
	"github.com/raftmetrics/raftmetrics/adapters/format/seriescache"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

func ExampleDecoder() {
	cache, err := lineprotocol.NewCache(seriescache.Config{}) // one for all decoders
	if err != nil {
		panic(err)
	}
	d := lineprotocol.NewDecoder(cache, nil)
	body := "cpu,host=web-1 user=12.5,system=3i,state=\"ok\" 1722513600\n"
	observations, skipped, err := d.Decode(strings.NewReader(body),
		lineprotocol.Options{Precision: lineprotocol.Seconds})
	if err != nil {
		panic(err)
	}
	const received metric.Timestamp = 0 // the time of samples that have none
	for _, o := range observations {
		s := o.At(received)
		fmt.Println(s.Series().Key(), s.Value(), s.Timestamp())
	}
	fmt.Println("string fields skipped:", skipped.Names)
	d.Reset() // the observations are not valid any more

	// Output:
	// cpu_user{host="web-1"} 12.5 2024-08-01T12:00:00Z
	// cpu_system{host="web-1"} 3 2024-08-01T12:00:00Z
	// string fields skipped: [cpu_state]
}
