package migrate

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/deployment"
	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/redis/rdb"
)

// RedisBloom creates and changes its keys without a notification. The number of keys does not always show a new one, because others
// expire meanwhile. So the cut-over lists the keys of each type whose commands the source has executed, and compares them.

// silentTypes has these types, by the prefix of their commands. Documents count only before Redis 7, where the module or the server
// may be too old for their notifications.
var silentTypes = map[string]keycopy.Type{
	"bf": keycopy.Filter, "cf": "MBbloomCF", "cms": "CMSk-TYPE", "topk": "TopK-TYPE", "tdigest": "TDIS-TYPE", "json": rdb.JSONType,
}

// moduleReads has the usual commands of these types that change nothing. Any other one counts as a write.
var moduleReads = []string{"exists", "mexists", "info", "card", "scandump", "count", "query", "list", "get", "mget", "type"}

// silentWrites returns how often a master has executed the writes of each of silentTypes.
func silentWrites(ctx context.Context, m deployment.Master) (map[keycopy.Type]int64, error) {
	stats, err := m.Info(ctx, "commandstats")
	first, _, _ := strings.Cut(m.Version, ".")
	major, _ := strconv.Atoi(first)
	writes := map[keycopy.Type]int64{}
	for name, value := range stats {
		prefix, command, _ := strings.Cut(strings.ToLower(strings.TrimPrefix(name, "cmdstat_")), ".")
		if kind := silentTypes[prefix]; kind != "" && !slices.Contains(moduleReads, command) && (kind != rdb.JSONType || major < 7) {
			calls, _, _ := strings.Cut(strings.TrimPrefix(value, "calls="), ",")
			n, _ := strconv.ParseInt(calls, 10, 64)
			writes[kind] += n
		}
	}
	return writes, err
}

// silentKeys calls yield for the keys in some databases that may have changed silently since the last call. The feed must be exact.
func (f *feed) silentKeys(ctx context.Context, databases map[int]int64, yield func(database int, name string)) error {
	for i := range f.watched {
		w := &f.watched[i]
		writes, err := silentWrites(ctx, w.Master)
		if err != nil {
			return err
		}
		for _, kind := range slices.Sorted(maps.Keys(writes)) {
			if writes[kind] == w.writes[kind] {
				continue
			}
			if err := eachOfType(ctx, w.Master, databases, kind, yield); err != nil {
				return err
			}
		}
		w.writes = writes
	}
	return nil
}

// eachOfType calls yield for the keys of a type. Before Redis 6, whose SCAN cannot choose a type, it calls yield for all keys.
func eachOfType(ctx context.Context, m deployment.Master, databases map[int]int64, kind keycopy.Type, yield func(int, string)) error {
	for database := range databases {
		each := func(names []string) error {
			for _, name := range names {
				yield(database, name)
			}
			return nil
		}
		err := keycopy.Scan(ctx, m.In(database), "", each, "TYPE", string(kind))
		if client.Code(err) == "ERR" {
			err = keycopy.Scan(ctx, m.In(database), "", each)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
