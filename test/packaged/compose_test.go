//go:build soak && linux

package packaged

import (
	"os"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

func TestComposeFile(t *testing.T) {
	variables := map[string]string{"QUORD_PASSWORD": "secret", "QUORD_TOKEN": "quord1-" + strings.Repeat("5a", 16)}
	text := os.Expand(read(t, "../../deploy/compose.yaml"), func(expression string) string {
		name, _, _ := strings.Cut(expression, ":")
		return variables[name]
	})
	var file struct {
		Services map[string]struct {
			Command     []string
			Environment map[string]string
			Healthcheck struct{ Test []string }
		}
	}
	must(t, yaml.Unmarshal([]byte(text), &file))
	n := newNetwork(t)
	for name, s := range file.Services {
		var env []string
		for name, value := range s.Environment {
			env = append(env, name+"="+value)
		}
		n.add(name, s.Command, env)
	}
	if len(n.containers) != 3 {
		t.Fatalf("the file has %d services", len(n.containers))
	}
	n.start(n.containers...)
	n.awaitHealthy()
	n.containers[0].exec("quord", "put", "greeting", "hello")
	for _, c := range n.containers {
		eventually(t, func() error {
			_, err := output(c.command(file.Services[c.host].Healthcheck.Test[1:]))
			return err
		})
		if got := c.exec("quord", "get", "greeting"); got != "hello" {
			t.Errorf("%s has %q", c.host, got)
		}
	}
}
