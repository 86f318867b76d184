package config

import (
	"path"
	"regexp"
	"strconv"
	"strings"
)

// unlimited is the lowest value that means "no limit": cgroup v1 writes the largest multiple of the page size that fits
// into 63 bits.
const unlimited = Size(1) << 60

// groupLimit returns the memory limit of this process's control group, or that of a parent group if it is lower; 0
// means no limit. It supports cgroup v1 and v2, which may both be mounted.
func groupLimit(read func(string) ([]byte, error)) Size {
	groups, err := read("/proc/self/cgroup")
	if err != nil {
		return 0
	}
	mounts, err := read("/proc/self/mountinfo")
	if err != nil {
		return 0
	}
	least := Size(0)
	lower := func(file, name string) {
		if n := limitIn(file, name, read); n > 0 && (least == 0 || n < least) {
			least = n
		}
	}
	for line := range strings.Lines(string(mounts)) {
		m, ok := parseMount(line)
		if !ok {
			continue
		}
		for dir := m.dirOf(string(groups)); dir != ""; dir = path.Dir(dir) {
			if m.v2 {
				lower(path.Join(dir, "memory.max"), "")
				lower(path.Join(dir, "memory.high"), "") // above it, the kernel throttles the process almost to a standstill
			} else {
				lower(path.Join(dir, "memory.limit_in_bytes"), "")
				lower(path.Join(dir, "memory.stat"), "hierarchical_memory_limit ") // includes groups above the mount
			}
			if dir == m.point {
				break
			}
		}
	}
	return least
}

// limitIn reads a limit from the first line of a file that starts with name; 0 means no limit.
func limitIn(file, name string, read func(string) ([]byte, error)) Size {
	b, err := read(file)
	if err != nil {
		return 0
	}
	for line := range strings.Lines(string(b)) {
		if text, ok := strings.CutPrefix(line, name); ok {
			n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
			if err != nil || n <= 0 || Size(n) >= unlimited { // "max" is not a number
				return 0
			}
			return Size(n)
		}
	}
	return 0
}

// groupMount is a mount point of a cgroup file system with memory limits.
type groupMount struct {
	point string // the mount point
	root  string // the control group that is mounted there
	v2    bool
}

// parseMount reads a line of /proc/self/mountinfo, and reports whether it mounts such control groups:
//
//	36 32 0:33 / /sys/fs/cgroup/memory rw,relatime shared:9 - cgroup cgroup rw,memory
func parseMount(line string) (m groupMount, ok bool) {
	mount, fs, ok := strings.Cut(line, " - ")
	place, kind := strings.Fields(mount), strings.Fields(fs)
	if !ok || len(place) < 5 || len(kind) < 3 {
		return m, false
	}
	m = groupMount{root: unescape(place[3]), point: path.Clean(unescape(place[4])), v2: kind[0] == "cgroup2"}
	return m, m.v2 || kind[0] == "cgroup" && hasWord(kind[2], "memory")
}

// dirOf returns the directory of this process's control group. groups is the content of /proc/self/cgroup. If the mount
// has no group of this process, dirOf returns "". If the group lies outside the mounted part, it returns the mount
// point.
func (m *groupMount) dirOf(groups string) string {
	for line := range strings.Lines(groups) {
		fields := strings.SplitN(strings.TrimRight(line, "\n"), ":", 3) // number:controllers:path
		if len(fields) < 3 || m.v2 != (fields[1] == "") || !m.v2 && !hasWord(fields[1], "memory") {
			continue
		}
		below, ok := strings.CutPrefix(path.Join("/", fields[2])+"/", strings.TrimSuffix(m.root, "/")+"/")
		if !ok || strings.HasPrefix(fields[2], "/..") {
			return m.point
		}
		return path.Join(m.point, below)
	}
	return ""
}

func hasWord(list, word string) bool {
	for w := range strings.SplitSeq(list, ",") {
		if w == word {
			return true
		}
	}
	return false
}

var octal = regexp.MustCompile(`\\[0-7]{3}`)

// unescape decodes a path of mountinfo, where a space is written as \040.
func unescape(s string) string {
	return octal.ReplaceAllStringFunc(s, func(code string) string {
		n, _ := strconv.ParseUint(code[1:], 8, 8) // three octal digits
		return string([]byte{byte(n)})
	})
}
