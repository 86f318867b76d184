package main

import (
	"context"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/cli/bench"
	"github.com/redis/go-redis/v9"
)

var withHistory = variant{
	suffix: " with history", columns: "history off | on", change: func(*bench.Config) {}, wanted: map[load]float64{{"SET", 16}: 25},
}

func historySystems(options) []system { return []system{recording{withHistory.node()}} }

// recording is a node that switches history on or off before each load.
type recording struct{ variantNode }

func (r recording) Run(ctx context.Context, o options, l load) (measurement, error) {
	operator := redis.NewClient(&redis.Options{Addr: r.addrs[0], ReadTimeout: time.Minute})
	defer operator.Close()
	var err error
	if !strings.HasSuffix(l.verb, withHistory.suffix) {
		err = operator.Do(ctx, "QUORD.SETTING", "history", "off").Err()
	} else if err = operator.Do(ctx, "QUORD.SETTING", "history", "1h").Err(); err == nil {
		err = operator.Do(ctx, "QUORD.CHANGES", "$").Err() // it waits until all tablets have followed
	}
	if err != nil {
		return measurement{}, err
	}
	return r.variantNode.Run(ctx, o, l)
}
