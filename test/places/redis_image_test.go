//go:build soak && linux

package places

import (
	"fmt"
	"strings"
	"testing"
)

// Services that were written for the image of Redis work after a change of the image alone. They keep their keys in new containers.
func (*podman) replaceRedis(t *testing.T) {
	sh(t, "podman load -i %s", current.file("quord_VERSION_ARCH.docker-redis.tar"))
	t.Setenv("REDIS_IMAGE", current.image()+"-redis")
	t.Setenv("COMPOSE_FILE", "testdata/redis.yaml")
	sh(t, `mkdir -m 700 /var/lib/{of-root,of-user}; chown 1234 /var/lib/of-user
		printf '*3\r\n$3\r\nSET\r\n$3\r\nold\r\n$1\r\nv\r\n' >/var/lib/of-root/appendonly.aof`)

	// The plain image cannot take the volume over, and names the remedy.
	_, err := try("podman run --rm -v /var/lib/of-root:/data -e QUORD_PASSWORD " + current.image() + " serve --init --advertise localhost")
	if err == nil || !strings.Contains(err.Error(), "/data belongs to the user 0, and this process to 65532") {
		t.Errorf("serve on a volume of root: %v", err)
	}

	services := []struct{ name, login, user string }{
		{"plain", "", "999"}, {"shell", "-a " + password, "0"}, {"of-root", "", "999"}, {"of-user", "", "1234"}, {"read-only", "-a " + password, "999"},
	}
	ask := func(host, login, command string) string {
		return sh(t, "podman exec redis-client-1 redis-cli -e -h %s %s %s", host, login, command)
	}
	for round := 1; round <= 2; round++ {
		sh(t, "docker-compose up -d")
		for _, s := range services {
			await(t, "podman healthcheck run redis-%s-1", s.name)
			if got := ask(s.name, s.login, "incr rounds"); got != fmt.Sprint(round) {
				t.Errorf("%s has counted %s rounds, want %d", s.name, got, round)
			}
			if got := sh(t, "podman exec redis-%s-1 awk '/^Uid/ {print $2}' /proc/1/status", s.name); got != s.user {
				t.Errorf("%s runs as user %s, want %s", s.name, got, s.user)
			}
		}
		if got := ask("of-root", "", "get old"); got != "v" {
			t.Errorf("the key of Redis is %q", got)
		}
		sh(t, "docker-compose stop")
		for _, s := range services {
			if code := sh(t, "podman inspect --format {{.State.ExitCode}} redis-%s-1", s.name); code != "0" {
				t.Errorf("%s has stopped with exit code %s", s.name, code)
			}
		}
		sh(t, "docker-compose down")
	}
}
