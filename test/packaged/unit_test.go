//go:build soak && linux

package packaged

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const unitDir = "/usr/lib/systemd/system/"

// assignments holds the values of each name in a unit or in a file of variables.
type assignments map[string][]string

func readAssignments(t *testing.T, file string) assignments {
	t.Helper()
	all := assignments{}
	for line := range strings.Lines(read(t, file)) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok && !strings.HasPrefix(name, "#") {
			all[name] = append(all[name], value)
		}
	}
	return all
}

// service is the command of an installed unit, under strace.
type service struct {
	*exec.Cmd
	unit  assignments
	trace string
}

func newService(t *testing.T, name string) service {
	t.Helper()
	s := service{unit: readAssignments(t, unitDir+name), trace: filepath.Join(newDir(t), "trace")}
	variables, env := map[string]string{}, []string{"PATH=/usr/bin"}
	for _, file := range s.unit["EnvironmentFile"] {
		for name, values := range readAssignments(t, strings.TrimPrefix(file, "-")) {
			variables[name] = values[len(values)-1]
			env = append(env, name+"="+variables[name])
		}
	}
	command := strings.Fields(os.Expand(s.unit["ExecStart"][0], func(name string) string { return variables[name] }))
	s.Cmd = exec.Command("strace", append([]string{"-f", "-c", "-U", "name", "-o", s.trace, "-u", s.unit["User"][0]}, command...)...)
	s.Env, s.Dir = env, "/"
	return s
}

// checkCalls fails unless the unit's filter allows every system call of the command, which has ended. It returns the calls.
func (s service) checkCalls(t *testing.T) (calls []string) {
	t.Helper()
	allowed := map[string]bool{}
	for _, line := range s.unit["SystemCallFilter"] {
		list, denies := strings.CutPrefix(line, "~")
		for _, call := range expandCalls(t, strings.Fields(list)) {
			allowed[call] = !denies
		}
	}
	if s.unit["ProtectClock"] != nil {
		refused := expandCalls(t, []string{"@clock"})
		maps.DeleteFunc(allowed, func(call string, _ bool) bool { return slices.Contains(refused, call) })
	}
	calls = tracedCalls(read(t, s.trace))
	for _, call := range calls {
		if !allowed[call] {
			t.Errorf("%s: the unit refuses %s", s.unit["ExecStart"][0], call)
		}
	}
	return calls
}

// tracedCalls returns the system calls in strace's table. A thread that ends with its process may leave a line before the table.
func tracedCalls(trace string) (calls []string) {
	for line := range strings.Lines(trace) {
		call := strings.TrimSpace(line)
		if call != "syscall" && call != "total" && !strings.HasPrefix(call, "-") && !strings.HasSuffix(call, "<detached ...>") {
			calls = append(calls, strings.Fields(call)...)
		}
	}
	return calls
}

func TestTracedCalls(t *testing.T) {
	got := tracedCalls("1030  ???( <detached ...>\nsyscall\n------\nfutex\nread\n------\ntotal\n")
	if want := []string{"futex", "read"}; !slices.Equal(got, want) {
		t.Errorf("the calls are %q, want %q", got, want)
	}
}

// expandCalls replaces the names of groups by their system calls.
func expandCalls(t *testing.T, names []string) (calls []string) {
	t.Helper()
	for _, name := range names {
		if !strings.HasPrefix(name, "@") {
			calls = append(calls, name)
			continue
		}
		for line := range strings.Lines(run(t, "systemd-analyze", "syscall-filter", name)) {
			if member := strings.TrimSpace(line); member != name && !strings.HasPrefix(member, "#") {
				calls = append(calls, expandCalls(t, strings.Fields(member))...)
			}
		}
	}
	return calls
}
