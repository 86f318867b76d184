package redisconf

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// inDir makes a working directory with files. Names and contents alternate.
func inDir(t testing.TB, files ...string) {
	t.Chdir(t.TempDir())
	for f := range slices.Chunk(files, 2) {
		if os.MkdirAll(filepath.Dir(f[0]), 0o700) != nil || os.WriteFile(f[0], []byte(f[1]), 0o600) != nil {
			t.Fatal("cannot write", f[0])
		}
	}
}

// Arguments and files mean what they mean to Redis. A | stands between two arguments.
func TestMeaning(t *testing.T) {
	inDir(t,
		"a.conf", "\ufeff# it's a comment\r\n  PORT 1\rtimeout\t5\ncluster-enabled no\n",
		"b.conf", "port 1\ndir sub\ninclude *.conf\ninclude none/*\n", "sub/1.conf", "port 2", "sub/2.conf", "port 3", "sub/.3.conf", "broken",
		"users.acl", "user app on nopass +get\n")
	image := []string{"QUORD_ADDR=0.0.0.0:6379", "QUORD_SENTINEL_ADDR=0.0.0.0:26379", "QUORD_MAXMEMORY=1k"}
	for _, c := range []struct{ args, stdin, want string }{
		{"-", "", "Binds:[{Addr:0.0.0.0:6379 Optional:false} {Addr:[::]:6379 Optional:true}] Protected:true"},
		{"-", "", "ClusterAddr: SentinelAddr: "},
		{"-", "", " maxmemory:1000 "},
		{"-", "", "are refused"},
		{"--protected-mode|NO", "", "everybody who reaches"},
		{"a.conf", "", " timeout:5"},
		{"a.conf|-", "port 2", " port:2 "},
		{"a.conf|--port|3|-", "port 2", " port:3 "},
		{"b.conf", "", " port:3 "},
		{"--logfile|log|--dir|a|--dir|b", "", "LogFile:a/b/log "},
		{"--port 7|--bind|a|--bind|b -::1", "", "Binds:[{Addr:b:7 Optional:false} {Addr:[::1]:7 Optional:true}]"},
		{"--bind||--unixsocket|s", "", "Binds:[] "},
		{"--save|--port|7|--save||--save|60|1|--save 60 1|--appendonly|yes|--save", "", "SavePoints:[{Seconds:3600 "},
		{"-", `pidfile "a \x41\"#"`, `PIDFile:a A"# `},
		{"-", `pidfile 'a\'\n'`, `PIDFile:a'\n `},
		{`--pidfile|"a`, "", `PIDFile:"a `},
		{"--requirepass|--x", "", "user default on sanitize-payload #pbkdf2"},
		{"--requirepass|x|--requirepass|", "", "user default on nopass"},
		{"--requirepass|x|--aclfile|users.acl", "", "user default on sanitize-payload #pbkdf2"},
		{"--requirepass|x|--user|default|off", "", "requirepass has no effect"},
		{"--shutdown-on-sigint|NOSAVE|now|--shutdown-on-sigterm|force save", "", "shutdown-on-sigint:nosave shutdown-on-sigterm:save "},
		{"--http-addr|0.0.0.0:7379|-", "user default off\nuser app on >p\nuser gone off nopass", "HTTPAddr:0.0.0.0:7379 "},
		{"--proto-max-bulk-len|512mb", "", "lowered to 48MiB"},
		{"--slowlog-max-len|100000", "", "slowlog-max-len is lowered to 10000,"},
		{"--slowlog-max-len|100000", "", " slowlog-max-len:10000 "},
		{"-|--tls-port|0|--slaveof|NO|ONE|--loadmodule|/lib/rejson.so", "tls-port 1", "Ignored:[tls-port replicaof loadmodule]"},
		{"-|--loadmodule|/lib/libsearch.so", "loadmodule /opt/redisearch.so MAXSEARCHRESULTS 10000", "Ignored:[loadmodule"},
	} {
		s, err := Load(strings.Split(c.args, "|"), c.stdin, image)
		if got := fmt.Sprintf("%+v", s); err != nil || !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s, %v", c, got, err)
		}
	}
	for args, want := range map[string]bool{"": false, "--protected-mode yes": true} {
		if s, err := Load(strings.Fields(args), "", []string{"QUORD_PROTECTED_MODE=no"}); err != nil || s.Protected != want {
			t.Errorf("the protected mode of the image for Redis with %q: %+v, %v", args, s, err)
		}
	}
	if s, err := Load([]string{"--dir", "./"}, "", []string{"QUORD_DIR=/data"}); err != nil || s.Node.Dir != "/data" {
		t.Errorf("the image would not use its volume: %+v, %v", s, err)
	}
}

// A mistake never starts a server with less protection, and its error shows no password.
func TestMistakes(t *testing.T) {
	inDir(t, "loop.conf", "include loop.conf", "bad.acl", "user app on hunter2")
	for _, c := range []struct{ args, stdin, want string }{
		{"--requirepas|hunter2", "", "did you mean requirepass?"},
		{"--requirepass=hunter2", "", "want a plain space"},
		{"--requirepass", "", "the value is missing"},
		{"--requirepass|--appendonly|yes", "", "the value is missing"},
		{"--hz|--requirepass hunter2", "", "the value is missing"},
		{"--save 60 1 --requirepass hunter2", "", "want numbers"},
		{"--password|hunter2", "", "QUORD_PASSWORD"},
		{"-a|hunter2", "", "two dashes"},
		{"-", "\nrequirepass hunter2 # mine", "line 2): want one value"},
		{"-", "requirepass\nhunter2", "line 2: want the name"},
		{"-", `requirepass "hunter2`, "unbalanced quotes"},
		{"-", "#\x00", "null bytes"},
		{"-", "rename-command CONFIG hunter2", "-flushall"},
		{"-", "tls-key-file-pass hunter2", "QUORD_REQUIRE_TLS"},
		{"-", "user app on hunter2", "Syntax error"},
		{"-", "user app\nuser app", "declared twice"},
		{"-", "user app\naclfile bad.acl", "not in both"},
		{"-", "loadmodule redistimeseries.so\nloadmodule rejson.so", "loads no modules"},
		{"-", "loadmodule redisearch.so TIMEOUT 5 DEFAULT_DIALECT 2", "without the arguments"},
		{"--aclfile|bad.acl", "", "bad.acl: line 1"},
		{"--aclfile|missing", "", "no such file"},
		{"missing.conf", "", "no such file"},
		{"loop.conf", "", "include each other"},
		{"--sentinel", "", "--sentinel-addr"},
		{"--slaveof|a|1", "", "--join"},
		{"--databases|17", "", "16 databases"},
		{"--port|0", "", "no client could connect"},
		{"--shutdown-on-sigterm|save|nosave", "", "either save or nosave"},
		{"--http-addr|0.0.0.0:7379", "", "without a password"},
		{"--http-addr|0.0.0.0:7379|-", "user app on >hunter2", "without a password"},
		{"--http-addr|0.0.0.0:7379|-", "user default on >hunter2\nuser app on nopass", "without a password"},
		{"--port|65536", "", "65535"},
		{"--bind|-|--port|1", "", "addresses"},
		{"--maxmemory|lots", "", "memory value"},
		{"--unixsocketperm|778", "", "octal"},
		{"--dbfilename|../dump.rdb", "", "without a slash"},
	} {
		_, err := Load(strings.Split(c.args, "|"), c.stdin, nil)
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "hunter") {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

// No text crashes the parser or loses the default user, and any value survives its quotes.
func FuzzLoad(f *testing.F) {
	f.Fuzz(func(t *testing.T, args, text string) {
		var quoted strings.Builder
		for _, b := range []byte(text) {
			fmt.Fprintf(&quoted, `\x%02x`, b)
		}
		if words, err := split(`name "` + quoted.String() + `"`); err != nil || !slices.Equal(words, []string{"name", text}) {
			t.Errorf("%q was read as %q, %v", text, words, err)
		}
		if strings.Contains(args+text, "/") { // it could include a device
			return
		}
		s, err := Load(strings.Split(args, "|"), text, nil)
		if err == nil && (!strings.Contains(s.Users, "user default ") || len(s.Parameters) != len(parameters)) {
			t.Errorf("got %+v", s)
		}
	})
}

// A socket in a long path makes the process change its directory. Relative paths must still name the same files.
func TestPathsSurviveTheChangeOfDirectory(t *testing.T) {
	inDir(t)
	here, _ := os.Getwd()
	for _, c := range []struct{ audit, backups, base string }{{"audit", "backups", here + "/"}, {"-", "s3://bucket/prefix", ""}} {
		s, err := Load([]string{"--dir", strings.Repeat("d", 120), "--unixsocket", "s"}, "",
			[]string{"QUORD_TLS_CERT=cert", "QUORD_TLS_KEY=key", "QUORD_AUDIT=" + c.audit, "QUORD_BACKUP_TO=" + c.backups})
		if err != nil {
			t.Fatal(err)
		}
		if n := s.Node; n.TLSCert != here+"/cert" || n.TLSKey != here+"/key" || n.Audit != c.base+c.audit || n.BackupTo != c.base+c.backups {
			t.Errorf("in %q: certificate %q, key %q, audit log %q, backups %q", s.WorkDir, n.TLSCert, n.TLSKey, n.Audit, n.BackupTo)
		}
	}
}
