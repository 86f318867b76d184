package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/front/authority"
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

// An operator with the variables of a cluster could not copy it back to a Redis, or would send the cluster's password without TLS.
func TestAURLOverridesTheVariables(t *testing.T) {
	ca, err := authority.New("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(file, []byte(authority.Describe(ca).Certificate), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ variables, flags, want string }{
		{"", "--addr redis://:own@host", "false :own"},
		{"", "--addr redis://host/3", "false ada:secret"},
		{"", "--addr redis://bob@host", "false bob:secret"},
		{"", "--addr redis://:own@host --user bob", "false bob:own"},
		{"QUORD_CACERT=FILE", "--addr redis://:own@host", "false :own"},
		{"QUORD_CACERT=FILE", "--addr redis://host", "false :"},
		{"QUORD_CACERT=FILE", "--addr unix:///redis.sock", "false :"},
		{"QUORD_CLIENT_CERT=FILE", "--addr redis://:own@host", "false :own"},
		{"QUORD_CACERT=FILE", "--addr redis://host --tls", "true ada:secret"},
		{"QUORD_CACERT=FILE", "--addr redis://host --cacert FILE", "true ada:secret"},
		{"QUORD_CACERT=FILE", "--addr rediss://host", "true ada:secret"},
		{"QUORD_CACERT=FILE", "--addr host", "true ada:secret"},
		{"QUORD_CACERT=FILE QUORD_NODE=redis://:own@host", "", "true ada:own"},
	} {
		words := func(text string) []string { return strings.Fields(strings.ReplaceAll(text, "FILE", file)) }
		a, cmd := app{environ: words("QUORD_USER=ada QUORD_PASSWORD=secret " + c.variables)}, new(cobra.Command)
		target := a.targetFlags(cmd)
		if err = cmd.ParseFlags(words(c.flags)); err == nil {
			err = cmd.PreRunE(cmd, nil)
		}
		l := target.login(3)
		if got := fmt.Sprintf("%t %s:%s", l.TLS != nil, l.User, l.Password); err != nil || got != c.want {
			t.Errorf("%s %s: TLS and the login are %q, %v; want %q", c.variables, c.flags, got, err, c.want)
		}
	}
}

// A damaged authority would be noticed only when the nodes begin to use it.
func TestAVerbNamesADamagedAuthority(t *testing.T) {
	ca, err := authority.New("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	file, good := filepath.Join(t.TempDir(), "ca.pem"), authority.Describe(ca).Certificate
	for text, warnings := range map[string]int{good: 0, good + good[:100]: 1} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, flag := range []string{"--cacert=" + file, "--addr=rediss://localhost?cacert=" + file} {
			var said strings.Builder
			a, cmd := app{err: &said}, &cobra.Command{RunE: func(*cobra.Command, []string) error { return nil }}
			a.targetFlags(cmd)
			cmd.SetArgs([]string{flag})
			if err := cmd.Execute(); err != nil || strings.Count(said.String(), "is damaged") != warnings {
				t.Errorf("%s: %v, and %q; want %d warnings", flag, err, &said, warnings)
			}
		}
	}
}
