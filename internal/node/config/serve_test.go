package config

import (
	"errors"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/quorddb/quord/internal/cluster/jointoken"
)

// A wrong decision for an empty directory would create a second cluster, and clients would write to the wrong one.
func TestStart(t *testing.T) {
	loopback := Serve{Addr: "127.0.0.1:1", PeerAddr: "127.0.0.1:2"}
	stranger := Serve{Addr: "10.0.0.1:1", PeerAddr: "10.0.0.1:2"}
	reachable := stranger
	reachable.Token = jointoken.Token{1}
	misled := stranger
	misled.TokenFile = "nowhere"
	with := func(s Serve, init bool, join ...string) Serve { s.Init, s.Join = init, join; return s }
	for _, c := range []struct {
		name  string
		s     Serve
		empty bool
		want  Start
		err   string
	}{
		{"a laptop", loopback, true, Create, ""},
		{"asked to create", with(reachable, true), true, Create, ""},
		{"asked to join", with(reachable, false, "10.0.0.2:2"), true, Join, ""},
		{"a shared list", with(reachable, false, "10.0.0.1:2", "10.0.0.2:2"), true, Join, ""},
		{"a shared list and --init", with(reachable, true, "10.0.0.1:2", "10.0.0.2:2"), true, Join, ""},
		{"a list of one and --init", with(reachable, true, "10.0.0.1:2"), true, Create, ""},
		{"only itself", with(reachable, false, "10.0.0.1:2"), true, 0, "only the node itself"},
		{"no decision", reachable, true, 0, "neither --init nor --join"},
		{"a used directory and --init", with(reachable, true), false, Resume, ""},
		{"a used directory and --join", with(reachable, false, "10.0.0.1:2"), false, Resume, ""},
		{"a used directory", reachable, false, Resume, ""},
		{"no join token", with(stranger, false, "10.0.0.2:2"), true, 0, "`quord token new`"},
		{"no join token for a shared list", with(stranger, true, "10.0.0.1:2", "10.0.0.2:2"), true, 0, "need the same one"},
		{"a new cluster makes its token", with(stranger, true), true, Create, ""},
		{"a token that is not there", with(misled, true), true, 0, "no such file"},
		{"a member needs no token", with(misled, false, "10.0.0.2:2"), false, Resume, ""},
		{"loopback needs no token", with(loopback, false, "127.0.0.1:3"), true, Join, ""},
	} {
		got, err := c.s.Start(c.empty)
		if got != c.want || (err != nil) != (c.err != "") || err != nil && !strings.Contains(err.Error(), c.err) {
			t.Errorf("%s: %v, %v; want %v, %q", c.name, got, err, c.want, c.err)
		}
	}
	if _, err := reachable.Start(true); !errors.Is(err, ErrUndecided) {
		t.Errorf("undecided: %v", err)
	}
}

// A wrong result would expose a database without a password to the network.
func TestIsLoopback(t *testing.T) {
	for addr, want := range map[string]bool{
		"127.0.0.1:1": true, "127.8.9.10:1": true, "[::1]:1": true, "localhost:1": true,
		":1": false, "0.0.0.0:1": false, "[::]:1": false, "10.0.0.1:1": false, "localhost.example.org:1": false, "127.0.0.1": false,
	} {
		if got := IsLoopback(addr); got != want {
			t.Errorf("IsLoopback(%q) = %v", addr, got)
		}
	}
}

// Other nodes and clients connect to the advertised addresses.
func TestAdvertised(t *testing.T) {
	for _, c := range []struct{ advertise, addr, want string }{
		{"", "10.0.0.1:7", "10.0.0.1:7"},
		{"db1", "0.0.0.0:7", "db1:7"},
		{"::1", "127.0.0.1:7", "[::1]:7"},
		{"", "0.0.0.0:7", "10.0.0.9:7"},
		{"db1", "", ""},
	} {
		s := Serve{Advertise: c.advertise, PeerAddr: "10.0.0.9:1"}
		if got := s.Advertised(c.addr); got != c.want {
			t.Errorf("advertise %q: %q becomes %q, want %q", c.advertise, c.addr, got, c.want)
		}
	}
}

func TestExposed(t *testing.T) {
	s := Serve{Addr: "127.0.0.1:1", PeerAddr: "127.0.0.1:2", HTTPAddr: "0.0.0.0:3"}
	if len(s.Exposed()) != 1 || s.Loopback() {
		t.Error("a console open to all counts as closed")
	}
	s.Password = "p"
	if len(s.Exposed()) != 0 {
		t.Error("a node with a password counts as open")
	}
	s.PeerAddr = "10.0.0.1:2"
	if got := s.Exposed(); len(got) != 0 {
		t.Errorf("the open addresses are %q, but join tokens guard the peer address", got)
	}
}

func TestParseSize(t *testing.T) {
	for text, want := range map[string]Size{
		"0": 0, "1": 1, "32MiB": 32 << 20, "1GB": 1e9, "1gb": 1e9, "1.5GiB": 3 << 29, "2 KiB": 2048, "7B": 7, "1TiB": 1 << 40, "3TB": 3e12,
		"1K": 1e3, "1G": 1e9, "2g": 2e9, "512Mi": 512 << 20, "1.5Gi": 3 << 29,
	} {
		if got, err := ParseSize(text); err != nil || got != want {
			t.Errorf("ParseSize(%q) = %d, %v; want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"", "B", "1i", "1BB", "-1", "+1", "1.5", "1e3", "0x10", "1..2KB", "1_000", "9223372036854775808", "9000000TiB", "9000000.5TiB", "MiB1"} {
		if got, err := ParseSize(text); err == nil {
			t.Errorf("ParseSize(%q) = %d, want an error", text, got)
		}
	}
}

// A size in a message can be copied into the settings.
func TestSizeReadsBack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := Size(rapid.Int64Min(0).Draw(t, "size"))
		if got, err := ParseSize(s.String()); err != nil || got != s {
			t.Fatalf("%d is written %s, which reads as %d, %v", s, s, got, err)
		}
	})
}

// In a container, the limit of the container applies, not the size of the machine; otherwise the kernel would kill the
// node. The files are copies from real machines.
func TestMemoryOfTheMachine(t *testing.T) {
	mem := "MemFree: 1 kB\nMemTotal: 16777216 kB\n"
	const (
		v1 = "32 23 0:29 / /sys/fs/cgroup rw,relatime - tmpfs tmpfs rw,mode=755\n" +
			"33 32 0:30 / /sys/fs/cgroup/cpu,cpuacct rw,relatime - cgroup cgroup rw,cpu,cpuacct\n" +
			"36 32 0:33 / /sys/fs/cgroup/memory rw,relatime shared:9 - cgroup cgroup rw,memory\n" +
			"42 32 0:39 / /sys/fs/cgroup/unified rw,relatime - cgroup2 cgroup2 rw\n"
		v2     = "29 23 0:26 / /sys/fs/cgroup rw,nosuid,nodev,noexec,relatime shared:4 - cgroup2 cgroup2 rw,nsdelegate\n"
		docker = "1400 1399 0:33 /docker/4f2a /sys/fs/cgroup/memory ro,nosuid - cgroup cgroup rw,memory\n"
		none   = "9223372036854771712\n"
	)
	for _, c := range []struct {
		name string
		m    machine
		want Size
	}{
		{"a machine", machine{}, 16 * GiB},
		{"v2, a container that sees itself as the root", machine{
			"/proc/self/cgroup": "0::/\n", "/proc/self/mountinfo": v2, "/sys/fs/cgroup/memory.max": "4294967296\n",
		}, 4 * GiB},
		{"v2, without a limit", machine{
			"/proc/self/cgroup": "0::/system.slice/quord.service\n", "/proc/self/mountinfo": v2,
			"/sys/fs/cgroup/system.slice/quord.service/memory.max": "max\n",
		}, 16 * GiB},
		{"v2, a service", machine{
			"/proc/self/cgroup": "0::/system.slice/quord.service\n", "/proc/self/mountinfo": v2,
			"/sys/fs/cgroup/system.slice/quord.service/memory.max": "2147483648\n", "/sys/fs/cgroup/system.slice/memory.max": "max\n",
		}, 2 * GiB},
		{"v2, a group above has less", machine{
			"/proc/self/cgroup": "0::/a/b/c\n", "/proc/self/mountinfo": v2, "/sys/fs/cgroup/a/b/c/memory.max": "4294967296\n",
			"/sys/fs/cgroup/a/b/memory.max": "max\n", "/sys/fs/cgroup/a/memory.max": "1073741824\n",
		}, GiB},
		{"v2, slowed down before it is killed", machine{
			"/proc/self/cgroup": "0::/a\n", "/proc/self/mountinfo": v2, "/sys/fs/cgroup/a/memory.max": "4294967296\n",
			"/sys/fs/cgroup/a/memory.high": "3221225472\n",
		}, 3 * GiB},
		{"v2, moved out of what is mounted", machine{
			"/proc/self/cgroup": "0::/../other\n", "/proc/self/mountinfo": v2, "/sys/fs/cgroup/memory.max": "1073741824\n",
		}, GiB},
		{"v1", machine{
			"/proc/self/cgroup": "4:memory:/quord\n3:cpu,cpuacct:/\n0::/\n", "/proc/self/mountinfo": v1,
			"/sys/fs/cgroup/memory/quord/memory.limit_in_bytes": "419430400\n", "/sys/fs/cgroup/memory/memory.limit_in_bytes": none,
		}, 400 * MiB},
		{"v1, without a limit", machine{
			"/proc/self/cgroup": "4:memory:/quord\n", "/proc/self/mountinfo": v1,
			"/sys/fs/cgroup/memory/quord/memory.limit_in_bytes": none,
			"/sys/fs/cgroup/memory/quord/memory.stat":           "cache 0\nhierarchical_memory_limit " + none,
		}, 16 * GiB},
		{"v1, a container that sees its own group alone", machine{
			"/proc/self/cgroup": "11:memory:/docker/4f2a\n", "/proc/self/mountinfo": docker,
			"/sys/fs/cgroup/memory/memory.limit_in_bytes": none,
			"/sys/fs/cgroup/memory/memory.stat":           "cache 0\nhierarchical_memory_limit 1073741824\ntotal_cache 0\n",
		}, GiB},
		{"a path with a space", machine{
			"/proc/self/cgroup": "0::/my group\n", "/proc/self/mountinfo": strings.Replace(v2, "/sys/fs/cgroup", `/my\040groups`, 1),
			"/my groups/my group/memory.max": "1073741824\n",
		}, GiB},
		{"more than the machine has", machine{
			"/proc/self/cgroup": "0::/\n", "/proc/self/mountinfo": v2, "/sys/fs/cgroup/memory.max": "68719476736\n",
		}, 16 * GiB},
	} {
		c.m["/proc/meminfo"] = mem
		if got := machineMemory(c.m.read); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
	if got := quarterOf(machineMemory(machine{"/proc/meminfo": "MemTotal: 1024 kB"}.read)); got != MinMemory {
		t.Errorf("a tiny machine: %s", got)
	}
	if got := quarterOf(machineMemory(machine{}.read)); got != fallbackMemory {
		t.Errorf("a machine of unknown size: %s", got)
	}
}

// A node starts with any content of these files, because other programs write them.
func FuzzMemoryOfTheMachine(f *testing.F) {
	f.Add("0::/a/b\n", "29 23 0:26 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw\n")
	f.Add("4:memory:/../x\n", "1 2 0:33 /docker/4 / ro - cgroup cgroup rw,memory\n")
	f.Fuzz(func(t *testing.T, groups, mounts string) {
		read := func(name string) ([]byte, error) {
			switch name {
			case "/proc/self/cgroup":
				return []byte(groups), nil
			case "/proc/self/mountinfo":
				return []byte(mounts), nil
			}
			return []byte("1000\n"), nil
		}
		if got := machineMemory(read); got != 0 && got != 1000 {
			t.Errorf("%d", got)
		}
	})
}
