package admin

import "testing"

func TestAhead(t *testing.T) {
	for ms, want := range map[int64]string{
		0: "0 ms ahead of the clocks", -700: "700 ms behind the clocks", 3_599_900: "1 hour ahead of the clocks",
		-2 * 86_400_000: "2 days behind the clocks", 3650*86_400_000 - 5000: "10 years ahead of the clocks",
	} {
		if got := FormatAhead(ms); got != want {
			t.Errorf("%d ms: %q, want %q", ms, got, want)
		}
	}
}
