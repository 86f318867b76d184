package differential

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/command/memview"
)

// Many members share a few places, as the shops of a mall do.
func TestCountChoosesAmongEqualPlacesAsRedis(t *testing.T) {
	redis, chance := newTestRedis(t), rand.New(rand.NewPCG(*seed, 0))
	for _, members := range []int{6, 7, 8, 40, 41, 300, 2000} {
		for _, places := range []int{1, 3, 20} {
			view := &memview.View{Max: maxValue}
			both := func(command string) {
				t.Helper()
				args := bytes.Fields([]byte(command))
				if want, got := do(t, redis, strings.Fields(command)...), convert(t, evaluate(view, args), 2); !bytes.Equal(want, got) {
					t.Fatalf("%d members at %d places: %s\nredis: %s\nquord: %s", members, places, command, shorten(want), shorten(got))
				}
			}
			must(t, redis, "FLUSHALL")
			for i := range members {
				at := chance.IntN(places)
				both(fmt.Sprintf("GEOADD shops 13.%d 52.%d m%d", at*7%20, at, i))
			}
			for _, count := range []int{1, 2, members / 3, members - 1} {
				for _, order := range []string{"ASC", "DESC"} {
					both(fmt.Sprintf("GEOSEARCH shops FROMLONLAT 13.4 52.4 BYRADIUS 200 km %s COUNT %d", order, count))
				}
			}
		}
	}
}
