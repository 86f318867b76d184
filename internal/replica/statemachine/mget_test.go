package statemachine

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/resp"
)

// MGET of long values returns each in its place, and allocates its reply once. To grow it would take most of the command's time.
func TestMGetAllocatesItsReplyOnce(t *testing.T) {
	m, sharing := newMeteredTablet(t), Sharing{Strings: &SharedStrings{Bytes: 32 << 20}}
	lengths := []int{100_000, 1, 2047, 2048, 20_000, 100_000}
	line, want := "MGET", resp.AppendArray(nil, 10*(len(lengths)+1))
	for i := range 10 * len(lengths) {
		value := strings.Repeat(string(rune('a'+i%26)), lengths[i%len(lengths)])
		m.do(commandOf(fmt.Sprint("SET k", i, " ", value)))
		line, want = fmt.Sprint(line, " k", i), resp.AppendBulk(want, []byte(value))
		if i%len(lengths) == 3 {
			line, want = line+" absent", resp.AppendNull(want)
		}
	}
	if m.do(commandOf(line)) != string(want) || m.readSharing(sharing, line) != string(want) {
		t.Fatal("the reply is wrong in a log entry, or in the first read")
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	got := m.readSharing(sharing, line)
	runtime.ReadMemStats(&after)
	// The test copies the reply once more, and the race detector doubles the cost of slices.Grow.
	if allocated := int(after.TotalAlloc - before.TotalAlloc); got != string(want) || allocated > 7*len(want)/2 {
		t.Errorf("a reply of %d bytes allocates %d, and should have %d", len(got), allocated, len(want))
	}
}
