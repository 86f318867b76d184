package differential

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/resp"
)

// sameButForTies reports whether two replies to a search for places differ only in members at equal places. If COUNT takes some of the
// members at one place, either server may choose them.
func sameButForTies(t *testing.T, redis *Redis, args [][]byte, a, b []byte) bool {
	name := strings.ToLower(string(args[0]))
	counted := slices.ContainsFunc(args, func(word []byte) bool { return strings.EqualFold(string(word), "count") })
	if name != "geosearch" && !strings.HasPrefix(name, "georadius") || !counted || a[0] != '*' || b[0] != '*' {
		return false
	}
	places := func(reply []byte) (all []string) {
		seen := map[string]bool{}
		for _, found := range parsed(t, reply).Elems {
			member, details := found, resp.Value{Kind: '*'}
			if len(found.Elems) > 0 {
				member, details.Elems = found.Elems[0], found.Elems[1:]
			}
			if !seen[string(member.Text)] {
				all = append(all, string(do(t, redis, "GEOPOS", string(args[1]), string(member.Text)))+details.String())
			}
			seen[string(member.Text)] = true
		}
		slices.Sort(all)
		return all
	}
	return slices.Equal(places(a), places(b))
}

func TestOnlyTiesMayDiffer(t *testing.T) {
	redis := newTestRedis(t)
	must(t, redis, "ZADD places 1 a 1 b 2 c")
	same := func(command, a, b string) bool {
		var args [][]byte
		for word := range strings.FieldsSeq(command) {
			args = append(args, []byte(word))
		}
		list := func(member string) []byte { return resp.AppendBulk(resp.AppendArray(nil, 1), []byte(member)) }
		return sameButForTies(t, redis, args, list(a), list(b))
	}
	if counted := "GEOSEARCH places COUNT 1"; !same(counted, "a", "b") || same(counted, "a", "c") || same("GEOSEARCH places", "a", "b") {
		t.Error("want that only a and b stand for each other, and only with COUNT")
	}
}
