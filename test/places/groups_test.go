//go:build soak && linux

package places

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// groupPrefix and the id of the test's process are the name of a sandbox's control groups.
const groupPrefix = "quord-places-"

// limits keep a sandbox from taking the whole machine, by the names of both versions of control groups. Its share is that of several
// processes, because it has many.
var limits = map[string]string{
	"memory.limit_in_bytes": "8G", "cpu.cfs_quota_us": "80000", "cpu.shares": "6144",
	"memory.max": "8G", "cpu.max": "80000", "cpu.weight": "600",
}

// hierarchy is a mounted tree of control groups.
type hierarchy struct {
	dir         string
	controllers string // empty for version 2
	own         string // the group of this process, below dir
}

func hierarchies() (all []hierarchy, err error) {
	mounts, err := os.ReadFile("/proc/self/mounts")
	if err != nil {
		return nil, err
	}
	memberships, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return nil, err
	}
	for membership := range strings.Lines(string(memberships)) {
		fields := strings.SplitN(strings.TrimSpace(membership), ":", 3)
		h := hierarchy{controllers: fields[1], own: fields[2]}
		for line := range strings.Lines(string(mounts)) {
			mount := strings.Fields(line) // source, directory, type, options
			if mount[2] == "cgroup2" && h.controllers == "" || mount[2] == "cgroup" && strings.Contains(mount[3]+",", ","+h.controllers+",") {
				h.dir = mount[1]
				all = append(all, h)
				break
			}
		}
	}
	return all, nil
}

// groups are the directories of a sandbox's control groups, one in each hierarchy.
type groups []string

// newGroups makes groups within the limits of this process. The caller removes them, also after an error.
func newGroups() (made groups, err error) {
	all, err := hierarchies()
	if err != nil {
		return nil, err
	}
	for _, h := range all {
		parent := filepath.Join(h.dir, h.own)
		if h.controllers == "" { // in version 2, a group with processes passes no controllers on
			parent = filepath.Join(h.dir, filepath.Dir(h.own))
		}
		dir := filepath.Join(parent, groupPrefix+strconv.Itoa(os.Getpid()))
		if err := errors.Join(orphansIn(parent).remove(), os.Mkdir(dir, 0o755)); err != nil {
			return made, err
		}
		made = append(made, dir)
		var errs []error
		for name, value := range limits {
			errs = append(errs, setIfPresent(dir, name, value))
		}
		for _, name := range []string{"cpuset.cpus", "cpuset.mems"} { // in version 1, they begin empty
			if value, err := os.ReadFile(filepath.Join(parent, name)); err == nil {
				errs = append(errs, setIfPresent(dir, name, string(value)))
			}
		}
		if err := errors.Join(errs...); err != nil {
			return made, err
		}
	}
	return made, nil
}

func setIfPresent(dir, name, value string) error {
	if _, err := os.Stat(filepath.Join(dir, name)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return os.WriteFile(filepath.Join(dir, name), []byte(value), 0)
}

// orphansIn returns the empty groups that tests have left because they were killed.
func orphansIn(parent string) (orphans groups) {
	dirs, _ := filepath.Glob(filepath.Join(parent, groupPrefix+"*")) // the pattern is valid
	for _, dir := range dirs {
		pid, err := strconv.Atoi(strings.TrimPrefix(filepath.Base(dir), groupPrefix))
		if err == nil && errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) {
			orphans = append(orphans, dir)
		}
	}
	return orphans
}

// remove removes the groups with all those below them. It waits up to ten seconds for their last processes.
func (g groups) remove() error {
	var dirs []string
	var errs []error
	for _, top := range g {
		errs = append(errs, filepath.WalkDir(top, func(path string, entry fs.DirEntry, err error) error {
			if err == nil && entry.IsDir() {
				dirs = append(dirs, path)
			}
			return err
		}))
	}
	end := time.Now().Add(10 * time.Second)
	for _, dir := range slices.Backward(dirs) {
		err := os.Remove(dir)
		for ; errors.Is(err, syscall.EBUSY) && time.Now().Before(end); err = os.Remove(dir) {
			time.Sleep(50 * time.Millisecond)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// groupMounts returns the commands that mount the hierarchies again inside the sandbox, where they show only its own groups.
func groupMounts() (script string, err error) {
	all, err := hierarchies()
	for _, h := range all {
		script += fmt.Sprintf("mkdir -p %s\n", h.dir)
		if h.controllers != "" {
			script += fmt.Sprintf("mount -t cgroup -o %s cgroup %s\n", strings.Replace(h.controllers, "name=", "none,name=", 1), h.dir)
			continue
		}
		// The processes make room for the controllers.
		script += fmt.Sprintf(`mount -t cgroup2 cgroup %s; cd %[1]s; mkdir test
			for pid in 1 $PPID $$; do echo $pid >test/cgroup.procs; done
			for controller in $(<cgroup.controllers); do echo +$controller >cgroup.subtree_control; done
			`, h.dir)
	}
	return script, err
}
