package node

import (
	"compress/gzip"
	"encoding/base64"
	"io"
	"strings"
	"testing"
)

// An administrator can find out where a running node spends its time and its memory. Other users cannot.
func TestOnlyAnAdministratorTakesProfiles(t *testing.T) {
	t.Parallel()
	m, v := startConsole(t)
	c := m.client()
	c.must("+OK", "ACL", "SETUSER", "admin", "on", ">secret", "~*", "&*", "+@all")
	c.must("+OK", "ACL", "SETUSER", "reader", "on", ">secret", "~*", "+@read", "+info")
	c.must("+OK", "ACL", "SETUSER", "default", ">other")
	as := func(login string) {
		v.header.Set("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(login)))
	}
	for path, unit := range map[string]string{"/debug/pprof/heap": "inuse_space", "/debug/pprof/profile?seconds=1": "nanoseconds"} {
		v.header.Del("Authorization")
		v.get(path, 401)
		as("admin:wrong")
		v.get(path, 401)
		as("reader:secret")
		v.get(path, 403, "CONFIG SET")
		as("admin:secret")
		unpacked, err := gzip.NewReader(strings.NewReader(v.get(path, 200)))
		if err != nil {
			t.Fatal(err)
		}
		if profile, err := io.ReadAll(unpacked); err != nil || !strings.Contains(string(profile), unit) {
			t.Errorf("%s is no profile with %s: %v", path, unit, err)
		}
	}
	v.get("/debug/pprof/profile?seconds=301", 400, "from 1 to 300")
}
