package config

import "testing"

func TestNearest(t *testing.T) {
	flags := []string{"addr", "peer-addr", "http-addr", "join", "init", "zone", "password"}
	for typed, want := range map[string]string{
		"adr": "addr", "peeraddr": "peer-addr", "jion": "join", "Password": "password", "int": "init", "x": "", "replication": "", "": "",
	} {
		if got := Nearest(typed, flags); got != want {
			t.Errorf("Nearest(%q) = %q, want %q", typed, got, want)
		}
	}
}
