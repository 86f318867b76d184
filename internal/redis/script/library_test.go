package script

import (
	"errors"
	"testing"

	"github.com/quorddb/quord/internal/redis/lua"
	"github.com/quorddb/quord/internal/redis/resp"
)

// A call runs the top level of its library again. It counts all functions as its steps and memory, as in the release of format 7,
// but must not spend time on a table of them.
func TestACallKeepsOnlyItsFunction(t *testing.T) {
	l, err := CompileLibrary([]byte("#!lua name=l\nfor i = 1, 500 do redis.register_function('f' .. i, function() return i end) end"), resp.Redis72)
	if err != nil {
		t.Fatal(err)
	}
	const steps, bytes = 37047, 153464
	r := Run{Limits: lua.Limits{Steps: 1 << 30, Bytes: bytes}, Host: noHost{}, Version: resp.Redis72}
	if reply, err := r.Call(l, "f321", nil); err != nil || string(reply) != ":321\r\n" || r.Steps != steps {
		t.Errorf("got %q after %d steps: %v", reply, r.Steps, err)
	}
	r.Limits.Bytes--
	if _, err := r.Call(l, "f321", nil); !errors.Is(err, lua.ErrMemory) {
		t.Errorf("the call needs fewer bytes: %v", err)
	}

	s := lua.NewState(globals[r.Version].load, DefaultLimits)
	defer s.Close()
	if err := r.load(s, l); err != nil || len(r.functions) != 1 {
		t.Errorf("the run keeps %d functions: %v", len(r.functions), err)
	}
}
