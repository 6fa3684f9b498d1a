package bytesize

import "testing"

func TestSize(t *testing.T) {
	for text, want := range map[string]Size{
		"0": 0, "17": 17, "17B": 17, "64KiB": 64 << 10, "1.5GiB": 3 << 29, "256 MiB": 256 << 20, "1GB": 1e9,
		"2TiB": 2 << 40,
	} {
		var got Size
		if err := got.UnmarshalText([]byte(text)); err != nil || got != want {
			t.Errorf("%q=%d, %v, want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"", "MiB", "-1", "NaN", "1e30", "1 potato", "0x10MiBs"} {
		var got Size
		if err := got.UnmarshalText([]byte(text)); err == nil {
			t.Errorf("%q=%d, want an error", text, got)
		}
	}
	for size, want := range map[Size]string{
		0: "0B", 1000: "1000B", 256 << 20: "256MiB", 3 << 29: "1536MiB", 4 << 30: "4GiB",
	} {
		if got := size.String(); got != want {
			t.Errorf("%d prints %s, want %s", int64(size), got, want)
		}
	}
}

func TestString(t *testing.T) {
	for size, want := range map[Size]string{0: "0B", 1000: "1000B", 3 << 29: "1536MiB", 1 << 40: "1TiB"} {
		if got := size.String(); got != want {
			t.Errorf("String(%d)=%s, want %s", size, got, want)
		}
	}
}
