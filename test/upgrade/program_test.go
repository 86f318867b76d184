package upgrade

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// program is a verb that runs in the background.
type program struct {
	*exec.Cmd
	log   string
	ended chan struct{}
}

func startProgram(t *testing.T, binary string, args ...string) *program {
	t.Helper()
	log, err := os.CreateTemp(t.TempDir(), "output")
	must(t, err)
	defer log.Close()
	p := &program{exec.CommandContext(t.Context(), binary, args...), log.Name(), make(chan struct{})}
	p.Stdout, p.Stderr, p.Env = log, log, append(os.Environ(), "TMPDIR="+t.TempDir())
	must(t, p.Start())
	go func() {
		defer close(p.ended)
		_ = p.Wait() // ProcessState tells
	}()
	t.Cleanup(func() { <-p.ended })
	return p
}

func (p *program) output() string {
	b, _ := os.ReadFile(p.log) // it is only shown and searched
	return string(b)
}

func (p *program) await(t *testing.T, text string) {
	t.Helper()
	eventually(t, p.String(), func() error {
		if out := p.output(); !strings.Contains(out, text) {
			return fmt.Errorf("no %q in:\n%s", text, out)
		}
		return nil
	})
}
