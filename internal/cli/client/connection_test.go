package client

import (
	"strings"
	"testing"
)

// `quord import --from` takes the URLs that users give to other Redis clients.
func TestParseURL(t *testing.T) {
	for url, want := range map[string]Login{
		"redis://h":                        {Addr: "h:6379"},
		"redis://":                         {Addr: "localhost:6379"},
		"unix:///run/redis/6379":           {Addr: "/run/redis/6379"},
		"redis://[::1]:7/":                 {Addr: "[::1]:7"},
		"redis://ann:secret@h:7/3":         {Addr: "h:7", User: "ann", Password: "secret", Database: 3},
		"redis://:p%40ss@h:7?db=2":         {Addr: "h:7", Password: "p@ss", Database: 2},
		"unix://:secret@/run/redis?db=2":   {Addr: "/run/redis", Password: "secret", Database: 2},
		"rediss://h:7/1?skip_verify=false": {Addr: "h:7", Database: 1},
	} {
		want.Protocol = 2
		got, named, err := ParseURL(url)
		if named != (want.Database != 0) {
			t.Errorf("%s names a Database: %t", url, named)
		}
		if (got.TLS != nil) != (url[:6] == "rediss") {
			t.Errorf("%s: TLS is %v", url, got.TLS)
		}
		if got.TLS = nil; got != want || err != nil {
			t.Errorf("%s: %+v, %v", url, got, err)
		}
	}
	for _, url := range []string{"http://h", "redis://h/x", "redis://h/-1", "redis://h?x=1", "redis://h?skip_verify=true", "unix://", "redis://h:x"} {
		if got, _, err := ParseURL(url); err == nil {
			t.Errorf("%s is accepted: %+v", url, got)
		}
	}
	for _, url := range []string{"redis://:se/cret@h", "redis://:1/secret@h", "redis://:1?secret@h", "redis://:1#secret@h", "redis://:%secret@h", ":secret@h", "unix://:1/secret@/run"} {
		if _, _, err := ParseURL(url); err == nil || strings.Contains(err.Error(), "cret") {
			t.Errorf("%s: the error is %v", url, err)
		}
	}
	if _, named, err := ParseURL("redis://h/0"); err != nil || !named {
		t.Errorf("redis://h/0 means all databases, %v", err)
	}
}
