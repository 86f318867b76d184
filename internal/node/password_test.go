package node

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// An operator who changes a stolen password in the settings must lock it out, also after a CONFIG SET requirepass.
func TestTheLaterChangeOfThePasswordWins(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	accepts := func(want ...string) {
		t.Helper()
		for _, password := range []string{"first", "set", "second", "added"} {
			if reply, err := m.client().do("AUTH", password); (reply == "+OK") != slices.Contains(want, password) {
				t.Fatalf("AUTH %s: %s, %v; want only %s", password, reply, err, want)
			}
		}
	}
	run := func(password string, args ...string) {
		t.Helper()
		c := m.client()
		c.must("+OK", "AUTH", password)
		c.must("+OK", args...)
	}
	restart := func(password string) {
		m.stop()
		m.start("--password", password)
	}
	restart("first")
	run("first", "CONFIG", "SET", "requirepass", "set")
	restart("first")
	accepts("set")
	restart("second")
	restart("second")
	run("second", "ACL", "SETUSER", "default", ">added")
	accepts("second", "added")
	run("second", "CONFIG", "SET", "requirepass", "set")
	restart("second")
	accepts("set")

	// A start without the setting, as for a rescue, does not make the next one a change.
	m.stop()
	m.start()
	run("set", "CONFIG", "SET", "requirepass", "first")
	restart("second")
	accepts("first")
	// During a rotation, the setting gets the new password while programs still use the old one.
	run("first", "ACL", "SETUSER", "default", ">set")
	restart("set")
	accepts("first", "set")

	if err := os.WriteFile(filepath.Join(m.dir, passwordFile), []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	restart("second")
	run("set", "SET", "k", "v")
}
