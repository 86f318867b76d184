package e2e

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/internal/redis/record"
)

// dataset describes the keys of all databases, each by a line for every element. Long texts are replaced by their checksums.
type dataset map[string][]string

// readData reads all keys of a cluster, none of which may change or expire meanwhile. Unlike allValues, it suits keys of any size.
func readData(ctx context.Context, t *testing.T, node *redis.Client) dataset {
	t.Helper()
	db, all := node.WithTimeout(2*time.Minute).Conn(), dataset{}
	defer db.Close()
	ask := func(command ...any) any {
		t.Helper()
		reply, err := db.Do(ctx, command...).Result()
		if err != nil {
			t.Fatalf("%.60s: %v", fmt.Sprint(command[:2]), err)
		}
		return reply
	}
	for database := record.Databases - 1; database >= 0; database-- { // the connection returns to its pool with database 0
		ask("SELECT", database)
		for _, key := range ask("KEYS", "*").([]any) {
			if !strings.HasPrefix(key.(string), "quord:imported:") {
				all[fmt.Sprintf("%d %q", database, key)] = appendLines(nil, "", readKey(ask, key))
			}
		}
	}
	return all
}

// readKey returns replies that tell all about a key.
func readKey(ask func(...any) any, key any) []any {
	replies := []any{ask("TYPE", key), ask("PEXPIRETIME", key)}
	switch replies[0] {
	case "string":
		const piece = 4 << 20
		for at, length := int64(0), ask("STRLEN", key).(int64); at < length; at += piece {
			replies = append(replies, ask("GETRANGE", key, at, at+piece-1))
		}
		return replies
	case "list":
		return append(replies, ask("LRANGE", key, 0, -1))
	case "set":
		return append(replies, slices.SortedFunc(slices.Values(ask("SMEMBERS", key).([]any)), compareTexts))
	case "zset":
		return append(replies, ask("ZRANGE", key, 0, -1, "WITHSCORES"))
	case "hash":
		fields := ask("HGETALL", key).(map[any]any)
		for some := range slices.Chunk(slices.SortedFunc(maps.Keys(fields), compareTexts), 10_000) {
			replies = append(replies, ask(append([]any{"HPEXPIRETIME", key, "FIELDS", len(some)}, some...)...))
		}
		return append(replies, fields)
	case "stream":
		return append(replies, ask("XINFO", "STREAM", key, "FULL", "COUNT", 0))
	case "ReJSON-RL":
		return append(replies, ask("JSON.GET", key))
	}
	return append(replies, ask("DUMP", key))
}

func compareTexts(a, b any) int { return strings.Compare(a.(string), b.(string)) }

// uncopied has the fields of XINFO that depend on how a stream is stored, or on when a consumer has last asked.
var uncopied = []any{"radix-tree-keys", "radix-tree-nodes", "seen-time", "active-time"}

// appendLines appends a line for each text or number of a reply. A line begins with the name of its field in the nearest map.
func appendLines(lines []string, field string, reply any) []string {
	switch reply := reply.(type) {
	case []any:
		for _, element := range reply {
			lines = appendLines(lines, field, element)
		}
		return lines
	case map[any]any:
		for _, name := range slices.SortedFunc(maps.Keys(reply), compareTexts) {
			if !slices.Contains(uncopied, name) {
				lines = appendLines(lines, shortText(name.(string))+": ", reply[name])
			}
		}
		return lines
	case string:
		return append(lines, field+shortText(reply))
	}
	return append(lines, field+fmt.Sprint(reply))
}

func shortText(text string) string {
	if len(text) <= 100 {
		return text
	}
	return fmt.Sprintf("%d bytes with the checksum %x", len(text), sha256.Sum256([]byte(text)))
}

// compare fails the test unless a cluster has exactly these keys. It names the first difference of each key.
func (want dataset) compare(ctx context.Context, t *testing.T, what string, node *redis.Client) {
	t.Helper()
	want.compareWith(t, what, readData(ctx, t, node))
}

// compareWith is like compare for keys that were read already.
func (want dataset) compareWith(t *testing.T, what string, got dataset) {
	t.Helper()
	if len(want) == 0 {
		t.Fatalf("%s is compared with no keys", what)
	}
	all := maps.Clone(got)
	maps.Copy(all, want)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		g, w, same := got[key], want[key], 0
		for same < min(len(g), len(w)) && g[same] == w[same] {
			same++
		}
		if same < max(len(g), len(w)) {
			t.Errorf("in %s, the key %.80s has %d lines, want %d. After %d equal ones it has %q, want %q",
				what, key, len(g), len(w), same, g[same:min(same+3, len(g))], w[same:min(same+3, len(w))])
		}
	}
}
