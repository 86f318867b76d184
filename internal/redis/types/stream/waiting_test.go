package stream

import "testing"

// A reader of several streams gets a deleted entry, also if another stream has one meanwhile.
func TestAMissedEntryAmongSeveralStreams(t *testing.T) {
	entry := func(key, id string) string {
		return "%1\r\n$1\r\n" + key + "\r\n*1\r\n*2\r\n$3\r\n" + id + "\r\n*2\r\n$1\r\nf\r\n$1\r\nv\r\n"
	}
	for reply, want := range map[string]bool{
		entry("a", "2-0"): false, entry("a", "1-0"): false, "-TRYAGAIN later\r\n": false,
		entry("a", "3-0"): true, entry("b", "1-0"): true, "*-1\r\n": true, "_\r\n": true, "-WRONGTYPE other\r\n": true,
	} {
		if got := Missed([]byte(reply), []byte(entry("a", "2-0")), true) != nil; got != want {
			t.Errorf("after the reply %q, the entry counts as missed: %t", reply, got)
		}
	}
}
