// Command webcache is a cooperative web cache in the manner of Coral (Freedman et al., NSDI 2004). Any number of
// proxies share their pages through Quord, so a crowd of visitors causes one request to the origin.
//
// A page has one key. The first proxy that misses it stores a claim there, asks the origin, and replaces the claim by
// the page. The other proxies wait for that. If the first proxy dies, its claim expires and another one asks.
package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/examples/internal/app"
)

const (
	claimPrefix = "claim:"                      // followed by a random text, by which a proxy knows its own claim
	claimTime   = fetchTimeout + 15*time.Second // after which another proxy asks the origin
	pass        = "pass"                        // the value for a page that must not be shared
)

func main() {
	listen := flag.String("listen", "127.0.0.1:8081", "the proxy's `address`")
	site := flag.String("origin", "", "the only site that the proxy serves, a `URL` without a path")
	app.Main("webcache", func(ctx context.Context, db *redis.Client) error {
		origin, err := url.Parse(strings.TrimSuffix(*site, "/"))
		if err != nil || origin.Host == "" || origin.String() != "http://"+origin.Host && origin.String() != "https://"+origin.Host {
			return errors.New("-origin: want a URL without a path, such as http://127.0.0.1:8000")
		}
		mux := http.NewServeMux()
		mux.Handle("GET /", proxy{db, *origin})
		return app.Serve(ctx, *listen, mux)
	})
}

type proxy struct {
	db     *redis.Client
	origin url.URL
}

func (p proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	target := p.origin // the visitor chooses the path and the query, but never the host
	target.Path, target.RawPath, target.RawQuery = r.URL.Path, r.URL.RawPath, r.URL.RawQuery
	page, source, err := p.get(r.Context(), target.String())
	if err != nil { // without Quord, all visitors would reach the origin
		log.Print(err)
		http.Error(w, "the cache is unavailable", http.StatusServiceUnavailable)
		return
	}
	page.write(w, source)
}

// get returns a page and its source: "hit" for the cache, "miss" or "pass" for the origin.
func (p proxy) get(ctx context.Context, target string) (pg page, source string, err error) {
	key, claim := fmt.Sprintf("page:%x", sha256.Sum256([]byte(target))), claimPrefix+rand.Text()
	for {
		var value string
		err := app.Retry(ctx, func() (err error) { value, err = p.readOrClaim(ctx, key, claim); return err })
		switch {
		case err != nil:
			return pg, "", err
		case value == claim:
			return p.fill(context.WithoutCancel(ctx), key, target), "miss", nil // others wait, even if this visitor leaves
		case value == pass:
			return fetch(ctx, target), "pass", nil
		case !strings.HasPrefix(value, claimPrefix):
			err := json.Unmarshal([]byte(value), &pg)
			return pg, "hit", err
		}
		select {
		case <-ctx.Done():
			return pg, "", ctx.Err()
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// readOrClaim returns the value of key. If there is none, it stores claim. Quord's writes are linearizable, so only one
// proxy gets its own claim back, also when a node dies and the call is repeated.
func (p proxy) readOrClaim(ctx context.Context, key, claim string) (string, error) {
	value, err := p.db.Get(ctx, key).Result()
	if errors.Is(err, redis.Nil) {
		value, err = p.db.SetArgs(ctx, key, claim, redis.SetArgs{Mode: "NX", Get: true, TTL: claimTime}).Result()
	}
	if errors.Is(err, redis.Nil) {
		return claim, nil
	}
	return value, err
}

// fill asks the origin for a page, and stores it for the other proxies.
func (p proxy) fill(ctx context.Context, key, target string) page {
	pg := fetch(ctx, target)
	value, err := json.Marshal(pg)
	ttl := pg.lifetime()
	if ttl <= 0 {
		value, ttl = []byte(pass), defaultLifetime
	}
	if err := cmp.Or(err, app.Retry(ctx, func() error { return p.db.Set(ctx, key, value, ttl).Err() })); err != nil {
		log.Printf("store %q: %v", target, err) // this visitor still gets the page
	}
	return pg
}
