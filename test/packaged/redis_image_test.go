//go:build soak && linux

package packaged

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

// Services that were written for the image of Redis start after a change of the image alone, and serve a client at another address.
func TestRedisImage(t *testing.T) {
	const aof = "*3\r\n$3\r\nSET\r\n$3\r\nold\r\n$1\r\nv\r\n"
	im := loadImage(t, "-redis")
	for name, service := range map[string]struct {
		args                []string
		user, password, uid string
		imports, readOnly   bool
		variable            string
		refusal             string
	}{
		"no command":       {args: im.Config.Cmd, uid: "999"},
		"a volume of root": {args: []string{"--appendonly", "yes"}, uid: "999", imports: true},
		"a shell":          {args: []string{"sh", "-c", `exec redis-server --requirepass "$SECRET"`}, password: "secret", uid: "0"},
		"a given user":     {args: im.Config.Cmd, user: "1234:1234", uid: "1234"},
		"a read-only root": {args: []string{"redis-server", "--appendonly", "yes"}, uid: "999", imports: true, readOnly: true},
		"extra flags":      {args: im.Config.Cmd, variable: "VALKEY_EXTRA_FLAGS=--requirepass secret", password: "secret", uid: "999"},
		"root stays":       {args: im.Config.Cmd, variable: "SKIP_DROP_PRIVS=1", uid: "0"},
		"owners stay":      {args: im.Config.Cmd, variable: "SKIP_FIX_PERMS=1", uid: "999"},
		"protected":        {args: []string{"redis-server", "--protected-mode", "yes"}, uid: "999", refusal: "DENIED"},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNetworkOf(t, im)
			c := n.add("redis", service.args, []string{cmp.Or(service.variable, "SECRET=secret"), "QUORD_MEMORY=64MiB"})
			c.user = service.user
			data := c.root + "/data"
			must(t, os.Symlink("/etc/passwd", data+"/link"))
			if service.imports {
				must(t, os.WriteFile(data+"/appendonly.aof", []byte(aof), 0o600))
				run(t, "sh", "-c", `chown 0:0 "$0" && chmod 700 "$0"`, data)
			}
			if service.readOnly {
				for _, dir := range []string{"/tmp", "/usr", "/bin"} { // the test itself writes /etc/hosts
					must(t, syscall.Mount(c.root+dir, c.root+dir, "", syscall.MS_BIND, ""))
					must(t, syscall.Mount("", c.root+dir, "", syscall.MS_BIND|syscall.MS_REMOUNT|syscall.MS_RDONLY, ""))
				}
			}
			n.start(c)
			eventually(t, func() error {
				_, err := output(c.command([]string{"/bin/sh", "-c", "REDISCLI_AUTH=" + service.password + " redis-cli ping | grep PONG"}))
				return err
			})

			client := redis.NewClient(&redis.Options{Addr: "redis:6379", Password: service.password, Dialer: n.dial, MaxRetries: -1})
			defer client.Close()
			if service.refusal == "" {
				must(t, client.Set(t.Context(), "new", "v", 0).Err())
			} else { // the server closes the connection at once, so a client may fail before it reads
				conn, err := n.dial(t.Context(), "tcp", "redis:6379")
				must(t, err)
				defer conn.Close()
				must(t, conn.SetDeadline(time.Now().Add(time.Minute)))
				if reply, _ := io.ReadAll(conn); !strings.Contains(string(reply), service.refusal) {
					t.Errorf("a client gets %q, want %s", reply, service.refusal)
				}
			}
			if service.imports && client.Get(t.Context(), "old").Val() != "v" {
				t.Error("the data of Redis is not imported")
			}
			status := read(t, fmt.Sprintf("/proc/%d/status", c.process.Process.Pid))
			if !strings.Contains(status, "Uid:\t"+service.uid+"\t"+service.uid+"\t") || !strings.Contains(status, "Name:\tredis-server") {
				t.Errorf("the first process is not the server as user %s:\n%s", service.uid, status)
			}
			if owner := run(t, "stat", "-c", "%u", c.root+"/etc/passwd"); owner != "0" {
				t.Errorf("the target of a link in the volume now belongs to %s", owner)
			}
			if open := service.password == "" && service.refusal == ""; strings.Contains(read(t, c.log), "everybody who reaches the port") != open {
				t.Errorf("the log should warn of an open port (%t):\n%s", open, read(t, c.log))
			}
		})
	}
}

// A user who has taken the wrong image learns of the right one, and `serve` is as closed in that one.
func TestServeWithoutSettingsNamesTheRedisImage(t *testing.T) {
	for suffix, want := range map[string]string{"": "-redis instead", "-redis": "password"} {
		im := loadImage(t, suffix)
		root := im.unpack(t)
		args := append([]string{"env", "-i"}, im.Config.Env...)
		args = append(args, "/usr/sbin/chroot", root, "/usr/local/bin/quord", "serve")
		if suffix != "" {
			args = append(args, "--init", "--advertise", "localhost")
		}
		if out, err := output(exec.Command(args[0], args[1:]...)); err == nil || !strings.Contains(out, want) {
			t.Errorf("serve in the image VERSION%s: %v, want %q:\n%s", suffix, err, want, out)
		}
	}
}
