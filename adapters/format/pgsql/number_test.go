package pgsql

import "testing"

func TestParseFraction(t *testing.T) {
	f := func(want Fraction, texts ...string) {
		t.Helper()
		for _, text := range texts {
			if got, is := ParseFraction(text); got != want || is != (want.Digits != "") {
				t.Errorf("ParseFraction(%q)=%v, %v, want %v", text, got, is, want)
			}
		}
	}
	f(Fraction{Digits: "754", Decimals: 4}, "0.0754", "-.07540", " +754e-4\n", "0.00754E+1", "75400e-6")
	f(Fraction{Digits: "10005", Decimals: 1}, "1000.5", "1_000.5", "001000.50")
	f(Fraction{}, "", ".", "-", "2", "-2", "2.", "2.00", "0.0", "1.5e1", "10e-1", "0e-5", "1.5e99999999999999999999",
		"1.5.2", "v1.5", "2025-03-01", "1,5", "nan")
}
