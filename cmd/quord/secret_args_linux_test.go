package main

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// Other users of the machine must not find a password with ps.
func TestTheCommandLineShowsNoPassword(t *testing.T) {
	f := newFixture(t)
	n := f.start(redisServer + "--requirepass hunter2 --user app on >hunter3 +@all")
	f.want("PONG", "AUTH hunter2; PING")
	f.want("PONG", "AUTH app hunter3; PING")
	line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", n.Process.Pid))
	if err != nil || strings.Contains(string(line), "hunter") || !strings.Contains(string(line), "--requirepass") {
		t.Errorf("%q, %v", line, err)
	}
}

func TestAllFormsOfAPasswordAreHidden(t *testing.T) {
	for _, want := range []string{ // | separates the arguments
		"serve|--password|***|--metrics-auth|--dir|d", "serve|--password=***", "--RequirePass ***|--port|1", "--masterauth|***", "redis-cli|-a|***|ping",
		"--user|app|on|>***|#***|+@all", "--user app on >*** +@all", "status|--addr|redis://***@host:1", "--tls-key-file-pass|***", "",
	} {
		args := strings.Split(strings.ReplaceAll(want, "***", "p:\xff"), "|")
		if got := strings.Join(withoutSecrets(args), "|"); got != want {
			t.Errorf("%q became %q", args, got)
		}
	}
}
