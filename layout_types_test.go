package quord_test

// The part of the layout for the types of values.
func init() {
	for dir, may := range map[string]string{
		"internal/redis/eval":         "acl codec collection format parts rdb record resp script",
		"internal/redis/types/str":    "eval format hyperloglog longstring parts rdb record resp",
		"internal/redis/types/hash":   "collection eval format parts rdb record resp",
		"internal/redis/types/list":   "collection eval parts rdb record resp",
		"internal/redis/types/set":    "collection eval format parts rdb record resp",
		"internal/redis/types/zset":   "collection eval format geo parts rdb record resp",
		"internal/redis/types/stream": "collection eval format parts rdb record resp",
		"internal/redis/command":      "acl codec collection eval eviction format ledger longstring lua parts rdb record resp script slot types/hash types/list types/set types/str types/stream types/zset",
		"internal/serving/waits":      "command request resp router statemachine tablet",
	} {
		entry := layout[dir]
		entry.kind, entry.may = pure, may
		layout[dir] = entry
	}
}
