package client

import (
	"reflect"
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
		if got.TLS = nil; !reflect.DeepEqual(got, want) || err != nil {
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

// --addr and --from take what people give to redis-cli.
func TestParseAddress(t *testing.T) {
	for text, want := range map[string]string{
		"h": "h:6379", "h:7": "h:7", " h:7 ": "h:7", ":7": ":7", "10.0.0.1": "10.0.0.1:6379", "::1": "[::1]:6379", "[::1]": "[::1]:6379",
		"[::1]:7": "[::1]:7", "redis://:secret@h:7/0": "h:7", "valkey://h": "h:6379", "redis://h:7?master_name=m": "h:7",
	} {
		if got, _, err := ParseAddress(text); got.Addr != want || err != nil {
			t.Errorf("%q: %q, %v, want %q", text, got.Addr, err, want)
		}
	}
	for _, text := range []string{
		"", "6379", "h:", "h:65536", "h:secret", "h:7:secret", "secret@h", "secret:x@h", "h:7,password=secret", "redis://h/secret",
		"redis://h?password=secret", "redis://h?cacert=secret", "rediss://:secret@h?cacert=missing", "rediss://:secret@h?cert=missing",
	} {
		if _, _, err := ParseAddress(text); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: the error is %v", text, err)
		}
	}
}

// No error repeats the password of an address.
func FuzzParseAddress(f *testing.F) {
	const password = "Zq8Zq8Zq8"
	f.Fuzz(func(t *testing.T, rest string) {
		if strings.Contains(rest, password) || strings.Contains(rest, "%") {
			return
		}
		_, _, _ = ParseAddress(rest) // must not panic
		if _, _, err := ParseAddress("redis://:" + password + rest + "@h"); err != nil && strings.Contains(err.Error(), password) {
			t.Errorf("%q: %v", rest, err)
		}
	})
}
