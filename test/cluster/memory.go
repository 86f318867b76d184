package cluster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// LimitMemory lets the node run as in a container from its next start on: its memory, with the system's cache of its files, has a limit
// in bytes. It makes a control group below the caller's own one, which usually needs root. The caller removes it after the node's end.
func (n *Node) LimitMemory(bytes int64) (remove func() error, err error) {
	parent, unified, err := ownGroup("memory")
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(parent, "quord-")
	if err != nil {
		return nil, err
	}
	file := "memory.limit_in_bytes"
	if unified {
		file = "memory.max"
	}
	if err := os.WriteFile(filepath.Join(dir, file), fmt.Append(nil, bytes), 0o644); err != nil {
		return nil, errors.Join(fmt.Errorf("limit the memory of %s: %w", n.Name, err), os.Remove(dir))
	}
	n.group = dir
	return func() error { return os.Remove(dir) }, nil
}

// inGroup returns a command line that runs a command in the node's control group, if it has one.
func (n *Node) inGroup(command []string) []string {
	if n.group == "" {
		return command
	}
	return append([]string{"sh", "-c", `echo $$ >"$0" && exec "$@"`, filepath.Join(n.group, "cgroup.procs")}, command...)
}
