package cluster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// capPeriod is the time in which a capped process gets its share, in microseconds. It is the kernel's default.
const capPeriod = 100_000

// CapCPU gives a process that the caller has started at most a part of one processor, until lift is called. It makes a control group
// below the caller's own one, which usually needs root.
func CapCPU(pid int, cores float64) (lift func() error, err error) {
	parent, unified, err := ownGroup("cpu")
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(parent, "quord-")
	if err != nil {
		return nil, err
	}
	write := func(dir, file string, value any) error {
		return os.WriteFile(filepath.Join(dir, file), fmt.Append(nil, value), 0o644)
	}
	quota := int(cores * capPeriod)
	if unified {
		err = write(dir, "cpu.max", fmt.Sprint(quota, capPeriod))
	} else {
		err = errors.Join(write(dir, "cpu.cfs_period_us", capPeriod), write(dir, "cpu.cfs_quota_us", quota))
	}
	if err == nil {
		err = write(dir, "cgroup.procs", pid)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("cap process %d: %w", pid, err), os.Remove(dir))
	}
	return func() error { return errors.Join(write(parent, "cgroup.procs", pid), os.Remove(dir)) }, nil
}

// ownGroup returns the directory of this process's control group for a controller, and whether it has version 2.
func ownGroup(controller string) (dir string, unified bool, err error) {
	groups, err := os.ReadFile("/proc/" + strconv.Itoa(os.Getpid()) + "/cgroup")
	if err != nil {
		return "", false, err
	}
	for line := range strings.Lines(string(groups)) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		switch controllers, path, _ := strings.Cut(rest, ":"); {
		case strings.Contains(","+controllers+",", ","+controller+","):
			return filepath.Join("/sys/fs/cgroup", controllers, path), false, nil
		case controllers == "":
			dir = filepath.Join("/sys/fs/cgroup", path)
		}
	}
	if dir == "" {
		return "", false, errors.New("this process is in no control group")
	}
	return dir, true, nil
}
