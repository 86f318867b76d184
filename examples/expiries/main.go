// Command expiries moves the expiries of the keys with a prefix into a stream, each exactly once.
//
// It reads the feed of changes. One script adds the entries and stores the cursor behind them, unless the stored cursor has changed
// meanwhile. So the program may be killed at any time, may repeat a call whose outcome it does not know, and may run several times.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"regexp"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/examples/internal/app"
)

func main() {
	prefix := flag.String("prefix", "order:", "the `prefix` of the keys in database 0")
	stream := flag.String("stream", "expired", "the `key` of the stream")
	history := flag.String("history", "", "let the cluster keep its changes for this `duration`, as quord set history does")
	app.Main("expiries", func(ctx context.Context, db *redis.Client) error {
		// The braces put the cursor into the tablet of the stream.
		m := mover{db: db, pattern: special.ReplaceAllString(*prefix, `\$0`) + "*", stream: *stream, cursor: "{" + *stream + "}:cursor"}
		if strings.HasPrefix(m.stream, *prefix) || strings.HasPrefix(m.cursor, *prefix) {
			return fmt.Errorf("-prefix %q includes the program's own keys %q and %q", *prefix, m.stream, m.cursor)
		}
		var err error
		if *history != "" {
			err = db.Do(ctx, "QUORD.SETTING", "history", *history).Err()
		}
		for err == nil {
			err = app.Retry(ctx, func() error { return m.step(ctx) })
		}
		if ctx.Err() != nil {
			return nil
		}
		return err
	})
}

// special matches the characters that have a meaning in a pattern.
var special = regexp.MustCompile(`[][*?\\]`)

type mover struct {
	db                      *redis.Client
	pattern, stream, cursor string
}

// entry holds the fields and values of an entry of the stream.
type entry []any

// step moves the expiries of one reply. It begins with the stored cursor, so it does no harm when it is repeated.
func (m mover) step(ctx context.Context) error {
	from, err := m.db.Get(ctx, m.cursor).Result()
	if errors.Is(err, redis.Nil) { // the first start, or a flush
		return m.begin(ctx, "", "GAP there is no cursor: earlier expiries are unknown")
	}
	if err != nil {
		return err
	}
	reply, err := m.db.Do(ctx, "QUORD.CHANGES", from, "BLOCK", 1000, "MATCH", m.pattern, "WITHCAUSES").Slice()
	if redis.HasErrorPrefix(err, "GAP") {
		return m.begin(ctx, from, err.Error())
	}
	if err != nil {
		return err
	}
	return m.commit(ctx, from, reply[0], expiries(reply[2].([]any))) // also without any, so that the cursor does not grow too old
}

// begin replaces the cursor by a new one. An entry tells the readers of the stream that expiries may be missing at its place.
func (m mover) begin(ctx context.Context, from, gap string) error {
	log.Print(gap)
	reply, err := m.db.Do(ctx, "QUORD.CHANGES", "$", "WITHCAUSES").Slice()
	if err != nil {
		return err
	}
	return m.commit(ctx, from, reply[0], []entry{{"gap", gap}})
}

// expiries returns an entry for each key of database 0 that has expired in some transactions of the feed.
func expiries(transactions []any) (all []entry) {
	for _, t := range transactions {
		commands, causes := t.([]any)[3].([]any), t.([]any)[4].([]any)
		for _, c := range causes {
			cause := c.([]any)                        // place, cause, and perhaps value
			del := commands[cause[0].(int64)].([]any) // database, DEL, key
			switch {
			case del[0] != int64(0), cause[1] == "evicted":
			case cause[1] != "expired":
				all = append(all, entry{"gap", fmt.Sprintf("%s has gone with the cause %s", del[2], cause[1])})
			case len(cause) > 2:
				all = append(all, entry{"key", del[2], "value", cause[2]})
			default:
				all = append(all, entry{"key", del[2]})
			}
		}
	}
	return all
}

// commitScript takes the old cursor, the new one, and the words of each entry after their number. Unlike MULTI, it does not go on after
// an XADD that has failed.
var commitScript = redis.NewScript(`
	if (redis.call('GET', KEYS[2]) or '') ~= ARGV[1] then return 0 end
	local i = 3
	while i <= #ARGV do
		local last = i + ARGV[i]
		redis.call('XADD', KEYS[1], '*', unpack(ARGV, i + 1, last))
		i = last + 1
	end
	redis.call('SET', KEYS[2], ARGV[2])
	return 1`)

// commit adds entries and stores the next cursor, or does nothing if the stored one is no longer from.
func (m mover) commit(ctx context.Context, from string, next any, entries []entry) error {
	args := []any{from, next}
	for _, e := range entries {
		args = append(append(args, len(e)), e...)
	}
	return commitScript.Run(ctx, m.db, []string{m.stream, m.cursor}, args...).Err()
}
