package command_test

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/command"
)

// Tools find the commands of a module by the name that MODULE LIST shows.
func TestCommandsOfModules(t *testing.T) {
	for module, want := range map[string]string{"ReJSON": "json.get", "rejson": "json.get", "bf": "bf.add", "search": "ft.search"} {
		list := string(command.AppendCommand(nil, words("COMMAND LIST FILTERBY MODULE "+module)))
		if !strings.Contains(list, want) || strings.Contains(list, "hset") {
			t.Errorf("%s has %.200q, want %s", module, list, want)
		}
	}
}
