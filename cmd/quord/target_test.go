package main

import (
	"os"
	"path/filepath"
	"testing"
)

// The daily backup of the packages must find a node that no longer listens on loopback.
func TestAddrMayNameTheSettingsOfANode(t *testing.T) {
	file := filepath.Join(t.TempDir(), "quord.yaml")
	for _, c := range []struct{ settings, variable, want string }{
		{"addr: 10.0.0.1:7000\ntoken-file: /missing", "", "10.0.0.1:7000"},
		{"addr: 10.0.0.1", "", "10.0.0.1:6379"},
		{"addr: ':7000'", "", "127.0.0.1:7000"},
		{"dir: data", "", "127.0.0.1:6379"},
		{"addr: 10.0.0.1", "QUORD_ADDR=10.0.0.2:7000", "10.0.0.2:7000"},
		{"adr: 10.0.0.1", "", ""},
		{"addr: 10.0.0.1:port", "", ""},
	} {
		if err := os.WriteFile(file, []byte(c.settings), 0o600); err != nil {
			t.Fatal(err)
		}
		a := app{environ: []string{c.variable}}
		if login, _, err := a.parseAddress(file); login.Addr != c.want || (err == nil) != (c.want != "") {
			t.Errorf("%q with %q gives %q and %v, want %q", c.settings, c.variable, login.Addr, err, c.want)
		}
	}
	if login, _, err := new(app).parseAddress("redis://:secret@db.yaml"); err != nil || login.Addr != "db.yaml:6379" {
		t.Errorf("a URL gives %q and %v", login.Addr, err)
	}
}
