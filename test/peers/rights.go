package main

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/cli/bench"
	"github.com/redis/go-redis/v9"
)

// tenPatterns are the rules of a user whose last pattern matches the keys of the load.
const tenPatterns = "on nopass +@all -@dangerous ~cart:* ~user:* ~job:* ~lock:* ~rate:* ~page:* ~feed:* ~geo:* ~kept:* ~key:*"

var asUser = variant{
	suffix: " with ten patterns", columns: "default user | ten key patterns",
	change: func(c *bench.Config) { c.User = "app" },
	wanted: map[load]float64{{"GET", 16}: 5, {"SET", 16}: 5, {"GET", 1}: 5},
}

func userSystems(options) []system { return []system{restricting{asUser.node()}} }

// restricting is a node with the user of tenPatterns.
type restricting struct{ variantNode }

func (r restricting) Fill(ctx context.Context, o options) error {
	operator := redis.NewClient(&redis.Options{Addr: r.addrs[0], ReadTimeout: time.Minute})
	defer operator.Close()
	return errors.Join(r.quord.Fill(ctx, o), operator.ACLSetUser(ctx, "app", strings.Fields(tenPatterns)...).Err())
}
