package config

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/pflag"
)

func loadFile(t *testing.T, text string) (Serve, error) {
	t.Helper()
	return newTestLoad(t, machine{"f": text}, nil, "--config=f")
}

// A password is the one that was written, or the node does not start. The error never shows it.
func TestPasswordsInTheFile(t *testing.T) {
	for text, want := range map[string]string{
		"hunter2": "hunter2", "'!hunter2'": "!hunter2", `"#hunter2"`: "#hunter2", "a#hunter2": "a#hunter2", "hunter2 # a comment": "hunter2",
		"12345": "12345", "no": "no", "true": "true", "!!str 007": "007", "|-\n  hunter2": "hunter2", "''": "", "a b": "a b", "\n  hunter2": "hunter2",
		"ü!&*": "ü!&*", "'${hunter2}'": "${hunter2}",
	} {
		for _, end := range []string{"", "\n", "\r\n"} {
			if s, err := loadFile(t, "zone: é\npassword: "+text+end); err != nil || s.Password != want {
				t.Errorf("password: %s gives %q, %v; want %q", text, s.Password, err, want)
			}
		}
	}
	for _, text := range []string{
		"!hunter2", "!!hunter2", "!hunter2 x", "! hunter2", "!", "!!str", "!!int hunter2", "&hunter2", "&hunter2 x", "*hunter2", "#hunter2", "x #hunter2",
		"", "~", "null", "|", ">", "|hunter2", "|\n  hunter2", "[hunter2]", "{hunter2}", "[hunter2", "@hunter2", "%hunter2", "`hunter2", "'hunter2",
		"hunter2: x", "hunter2:", "- hunter2", "007", "0x10", "1e3", "1_000", "1.10", "True", "2024-01-01", "hunter2\n  insecure", "${hunter2}", "“hunter2”",
	} {
		s, err := loadFile(t, "password: "+text+"\n")
		if err == nil {
			t.Errorf("password: %s gives %q", text, s.Password)
		} else if !strings.Contains(err.Error(), "quotes") || strings.Contains(err.Error(), "hunter") {
			t.Errorf("password: %s: want an error that says to quote it, without the password: %v", text, err)
		}
	}
}

func TestErrorsShowNoPassword(t *testing.T) {
	check := func(input, want string, err error) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter") {
			t.Errorf("%q: want an error with %q, and without the password: %v", input, want, err)
		}
	}
	for text, want := range map[string]string{
		"hunter2":                              "line 1 has no name with a colon",
		"password:hunter2":                     "line 1 has no name with a colon",
		"QUORD_PASSWORD=hunter2":               "line 1 has no name with a colon",
		"password=hunter2: x":                  "unknown setting password",
		"password: hunter2\npassword: hunter3": "password is set twice, in the lines 1 and 2",
		"zone: a\n---\npassword: hunter2":      "a second document begins in line 3",
		"zone: a\npassword:\u00a0hunter2":      "line 2 has a no-break space",
		"```yaml\npassword: hunter2\n```":      "line 1 is a fence of Markdown",
		"requirepass: hunter2":                 "a setting of Redis: use --password",
		"addr: redis://:hunter2@h:1":           `addr "redis://...@h:1" (file f): want host:port, not a URL`,
		"addr: u:hunter2@h:1":                  "not a URL",
		"join: redis://u:hunter2,hunter3@h:1":  "want peer addresses",
		"advertise: redis://:hunter2@h":        "want a host name",
	} {
		_, err := loadFile(t, text)
		check(text, want, err)
	}
	_, err := newTestLoad(t, nil, []string{"QUORD_REQUIREPASS=hunter2"})
	check("QUORD_REQUIREPASS", "QUORD_PASSWORD", err)
}

func TestRedisConfIsExplained(t *testing.T) {
	_, err := loadFile(t, "# Redis\nbind ::1\nport 7000\n\nrequirepass hunter2\nuser app on >hunter3\nsave \"\"\nhz 10\n")
	for _, want := range []string{
		"this is a redis.conf", "line 2, bind: the host is part of addr", "line 3, port: the port is part of addr", "line 5, requirepass: use --password",
		"line 7, save: not needed", "other lines: 8", "line 6, user: `quord users load",
	} {
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter") {
			t.Errorf("want %q and no password: %v", want, err)
		}
	}
}

// A protection that hides among sixty other lines is forgotten.
func TestProtectionsOfRedisConfComeFirst(t *testing.T) {
	_, err := loadFile(t, "port 7000\nhz 10\nrename-command CONFIG hunter2\ntls-ciphers HIGH\naclfile users.acl\n")
	if err == nil {
		t.Fatal("the file was accepted")
	}
	first, _, _ := strings.Cut(err.Error(), "line 1, port")
	for _, want := range []string{"line 3, rename-command", "line 4, tls-ciphers", "line 5, aclfile"} {
		if !strings.Contains(first, want) {
			t.Errorf("want %q before the port: %v", want, err)
		}
	}
}

// YAML must not turn permissions into others.
func TestPermissionsAreOctal(t *testing.T) {
	for _, perm := range []string{"770", "0770", "0o770", "'770'"} {
		if s, err := loadFile(t, "unixsocketperm: "+perm); err != nil || s.UnixSocketPerm != 0o770 {
			t.Errorf("%s: got %o, %v", perm, s.UnixSocketPerm, err)
		}
	}
}

// Files mean the same however an editor saves them, and whichever features of YAML they use.
func TestFormsOfTheFile(t *testing.T) {
	want, err := loadFile(t, "zone: h\nadvertise: h\nmax-clients: 100\ninsecure: true\npassword: p\n")
	if err != nil {
		t.Fatal(err)
	}
	wide := "\xff\xfe"
	for _, c := range "zone: h\r\nadvertise: h\r\nmax-clients: 100\r\ninsecure: true\r\npassword: p" {
		wide += string(c) + "\x00"
	}
	for _, text := range []string{
		wide,
		"\ufeffpassword: p\nzone: h\nadvertise: h\nmax-clients: 0100\ninsecure: yes\n",
		"---\nzone: &name h\nadvertise: *name\nmax-clients: 1e2\ninsecure: True\npassword: p\n---\n",
		"<<: {zone: h, advertise: h}\nmax-clients: 0x64\ninsecure: on\npassword: p\n",
		`{"zone": "h", "advertise": "h", "max-clients": 100, "insecure": true, password: p}`,
	} {
		got, err := loadFile(t, text)
		if d := cmp.Diff(want, got); err != nil || d != "" {
			t.Errorf("%q: %v\n%s", text, err, d)
		}
	}
}

func TestHostsWithoutPorts(t *testing.T) {
	for args, want := range map[string]string{
		"--addr=localhost": "localhost:6379 localhost:16379 localhost:7379 ",
		"--addr=::1":       "[::1]:6379 [::1]:16379 [::1]:7379 ",
		"--addr=[::1]:7000 --peer-addr=[::1] --http-addr=127.0.0.2 --join=a,10.0.0.1,b:1": "[::1]:7000 [::1]:17000 127.0.0.2:8000 a:17000,10.0.0.1:17000,b:1",
		"--addr=localhost:0 --join=a": "localhost:0 localhost:0 localhost:0 a:16379",
	} {
		s, err := newTestLoad(t, nil, nil, strings.Fields(args)...)
		if got := strings.Join([]string{s.Addr, s.PeerAddr, s.HTTPAddr, joinList(s.Join)}, " "); err != nil || got != want {
			t.Errorf("%s: %q, %v; want %q", args, got, err, want)
		}
	}
}

func TestUnitsOfSettingsAndFlags(t *testing.T) {
	const week = 7 * 24 * time.Hour
	s, err := loadFile(t, "memory: 1G\nmax-value: 16Mi\nreplace-after: 7d")
	if err != nil || s.Memory != 1e9 || s.MaxValue != 16*MiB || s.ReplaceAfter != week {
		t.Errorf("%+v, %v", s, err)
	}
	if _, err := loadFile(t, "memory: 64M"); err == nil || !strings.Contains(err.Error(), "powers of 1000") {
		t.Errorf("64M is less than 64MiB, and the error does not say why: %v", err)
	}
	fs := pflag.NewFlagSet("verb", pflag.ContinueOnError)
	ttl := fs.Duration("ttl", 0, "")
	AcceptDays(fs)
	if err := fs.Parse([]string{"--ttl=7d"}); err != nil || *ttl != week || strings.Contains(fs.FlagUsages(), "default") {
		t.Errorf("--ttl=7d is %v, %v; the help is %q", *ttl, err, fs.FlagUsages())
	}
}
