package differential

import (
	"math/rand/v2"
	"regexp"
	"testing"

	"github.com/quorddb/quord/internal/redis/command/memview"
)

// Autoscalers see the lag that Redis 8 reports, while entries are trimmed and deleted ahead of a group and behind it.
func TestLagsAgreeWithRedis8(t *testing.T) {
	w, random := twins{t, newTestRedis8(t), &memview.View{}}, rand.New(rand.NewPCG(*seed, 0))
	w.view.SetRESP3(true)
	w.same("XADD s 1 f v")
	w.same("XGROUP CREATE s g0 0")
	w.same("XGROUP CREATE s g1 $ ENTRIESREAD 1")
	last := 1
	for range *commands / 2 {
		w.same("XINFO GROUPS s")
		group, recent := random.IntN(2), max(last-random.IntN(12), 0)
		switch choice := random.IntN(100); {
		case choice < 60:
			last++
			w.same("XADD s MAXLEN 8 %d f v", last)
		case choice < 85:
			w.same("XREADGROUP GROUP g%d c COUNT %d STREAMS s >", group, random.IntN(5))
		case choice < 92:
			w.same("XDEL s %d", recent)
		case choice < 97:
			w.same("XTRIM s MAXLEN %d", random.IntN(4))
		default:
			w.same("XGROUP SETID s g%d %d", group, recent)
		}
	}
}

var lagFields = regexp.MustCompile(`(\n(?:entries-read|lag)\r\n)[^\r]+`)

// withoutLags replaces the counts in a reply to XINFO that Redis 7.0 gets wrong.
func withoutLags(reply []byte) []byte { return lagFields.ReplaceAll(reply, []byte("${1}_")) }
