package lua

import (
	"strings"
	"testing"
)

func BenchmarkCompile(b *testing.B) {
	const f = `
-- moves a job from one list to another
local function move%d(source, target, job, score)
  local id = redis.call("RPOPLPUSH", source, target)
  if id then
    redis.call("ZADD", target .. ":scores", score or 0, id)
    local data = redis.call("HMGET", job .. id, "name", "data", "opts")
    for i, v in ipairs(data) do if not v then data[i] = "" end end
    return {id, data[1], #data > 1 and data[2] or nil}
  end
  return nil
end
`
	text := strings.Repeat(f, 80)
	text = strings.ReplaceAll(text, "%d", "")
	b.SetBytes(int64(len(text)))
	for b.Loop() {
		if _, err := Compile("@x", text); err != nil {
			b.Fatal(err)
		}
	}
}
