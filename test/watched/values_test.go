//go:build soak

package watched

import (
	"context"
	"encoding/base64"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// choose lists a key, and opens its value.
func (b *browser) choose(key string) {
	b.t.Helper()
	b.press("#search [name=prefix]", key[:min(len(key), 20)]+"\r")
	b.sees("#page", "^Page 1: 1 key$")
	b.press(`#keys button[data-id="`+base64.RawURLEncoding.EncodeToString([]byte(key))+`"]`, "\r")
}

// No value, however wide or long, moves the page. Prefixes that move, or are learned, are shown.
func TestConsoleShowsValuesAndPrefixes(t *testing.T) {
	ctx, c := newCluster(t, cluster.Config{Nodes: 2, Replicas: 1, Tablets: 4})
	client := redis.NewClient(&redis.Options{Addr: c.Nodes[0].Addr, ReadTimeout: stepTimeout})
	defer client.Close()
	var members []string
	for i := range 50_000 {
		members = append(members, fmt.Sprintf(`"user-%d":{"visits":%d}`, i, i))
	}
	long := "long:" + strings.Repeat("name", 200)
	for _, command := range [][]any{
		{"JSON.SET", "doc:order", "$", `{"id":42,"note":"` + markup + `","paid":true,"items":[{"sku":"a-1","price":9.5,"tags":["new","sale"]},` +
			`{"sku":"b-2","text":"` + strings.Repeat("long ", 200) + `"}],"buyer":{"name":"Ada","address":null}}`},
		{"JSON.SET", "doc:wide", "$", "{" + strings.Join(members, ",") + "}"},
		{"JSON.SET", "doc:some", "$", "{" + strings.Join(members[:300], ",") + "}"},
		{"BF.RESERVE", "seen", 0.001, 100_000},
		{"BF.MADD", "seen", "a", "b", "c"},
		{"HSET", long, strings.Repeat("field", 100), strings.Repeat("value", 1000), "short", 1},
		{"SET", "text", strings.Repeat("0123456789", 5000)},
	} {
		must(t, client.Do(ctx, command...).Err())
	}
	b := newBrowser(ctx, t)
	b.do(chromedp.Navigate("http://" + c.Nodes[0].HTTPAddr + "/#data"))
	b.sees("#page", "^Page 1")
	const place = `document.querySelector("#hot").getBoundingClientRect().top + scrollY` // the cards below it move whenever it is filled
	before, err := chromedp.Run(b.ctx, chromedp.Evaluate[string]("String("+place+")"))
	must(t, err)
	look := func(name string) {
		t.Helper()
		b.await(place, "^"+before+"$")
		b.inEveryLook(name)
	}

	b.choose("doc:order")
	b.sees("#value", `items: array`)
	b.press("#value details details summary", "\r")
	b.sees("#value", `(?s)note: "<img.*0: \{"sku":"a-1".*1: object`)
	look("json")
	b.choose("doc:some")
	b.sees("#value", "300 members, of which 100 are listed")
	look("json-some")
	b.choose("doc:wide")
	b.sees("#value", "50,000 members, too many to list")
	b.press("#value input", "user-49999\r")
	b.sees("#value", `user-49999: \{"visits":49999\}`)
	look("json-wide")
	b.choose("seen")
	b.sees("#value", `(?s)Bloom filter.*Capacity\s+100,000.*inserted\s+3`)
	look("bloom")
	b.choose(long)
	b.sees("#value", "hash, 2 elements")
	look("long-name")
	b.choose("text")
	b.sees("#value", "string, 50,000 bytes")
	look("long-value")
	b.await(`document.querySelectorAll("main img, main script").length`, "^0$")

	watchFamilies(ctx, b, client)
	watchLimit(ctx, b, client)
	watchMove(ctx, b, client)
}

// watchLimit lets a cache overflow its keyspace.
func watchLimit(ctx context.Context, b *browser, client *redis.Client) {
	must(b.t, client.Do(ctx, "QUORD.KEYSPACE", "SET", "PREFIX", "views:", "MAXMEMORY", "1mb", "MAXMEMORY-POLICY", "allkeys-lru").Err())
	b.sees("#keyspaces", `(?s)views:.*0 B\s+of 1 MiB`)
	for i := range 300 {
		key := fmt.Sprint("views:", i)
		client.Get(ctx, key)
		eventually(ctx, b.t, func() error { return client.Set(ctx, key, strings.Repeat("v", 10_000), 0).Err() })
		client.Get(ctx, key)
	}
	b.sees("#keyspaces", `(?s)views:.*[KM]iB\s+of 1 MiB\s+[1-9]\d*\s+[1-9]\d*\s+[1-9]\d*\s+[1-9]`)
}

// watchFamilies uses the keys of a queue together, until the cluster proposes their prefix, and then learns it.
func watchFamilies(ctx context.Context, b *browser, client *redis.Client) {
	must(b.t, client.Do(ctx, "QUORD.SETTING", "together", "manual").Err())
	ctx, cancel := context.WithCancel(ctx)
	var load sync.WaitGroup
	defer load.Wait()
	defer cancel()
	load.Go(func() {
		ticker := time.NewTicker(10 * time.Millisecond)
		defer ticker.Stop()
		for i := 0; ctx.Err() == nil; i++ {
			client.Eval(ctx, "redis.call('INCR', KEYS[1]) redis.call('SET', KEYS[2], 1)", []string{"bull:mail:id", fmt.Sprint("bull:mail:", i)})
			<-ticker.C
		}
	})
	b.open("overview")
	b.sees("#health", "Commands use several keys of bull:mail: together")
	b.picture("proposed")
	must(b.t, client.Do(ctx, "QUORD.SETTING", "together", "auto").Err())
	b.sees("#health", "has learned to keep the keys of one prefix together")
	b.open("data")
	b.sees("#families", `bull:mail:\s+in slot \d+ of tablet \d+`)
}

// watchMove keeps a prefix together that has so many keys that their move takes some seconds.
func watchMove(ctx context.Context, b *browser, client *redis.Client) {
	for round := range 100 {
		var pairs []any
		for i := range 1000 {
			pairs = append(pairs, fmt.Sprint("cart:", round, ":", i), "v")
		}
		must(b.t, client.MSet(ctx, pairs...).Err())
	}
	moved := make(chan error, 1)
	go func() { moved <- client.Do(ctx, "QUORD.KEYSPACE", "SET", "PREFIX", "cart:", "TOGETHER").Err() }()
	b.open("overview")
	b.sees("#health", `Moving keys to other slots: [\d,]+ of about [\d,]+`)
	b.picture("move")
	b.open("data")
	b.sees("#keyspaces", `cart:\s+(moving into|in) slot`)
	b.picture("move-data")
	must(b.t, <-moved)
	b.sees("#keyspaces", `cart:\s+in slot`)
	b.press("#search [name=prefix]", "\b\r")
	b.press("#measure-usage", "\r")
	b.sees("#usage", `cart:\*\s+[\d.]+ MiB\s+≈ (9[7-9]|10[0-3])[.\d]*K keys`)
	b.inEveryLook("prefixes")
}

// An operator sees at a glance how much a restore would lose.
func TestConsoleShowsTheAgeOfTheArchive(t *testing.T) {
	ctx, c := newCluster(t, cluster.Config{Nodes: 1, Replicas: 1, Tablets: 1})
	client := redis.NewClient(&redis.Options{Addr: c.Nodes[0].Addr, ReadTimeout: stepTimeout})
	defer client.Close()
	ago := func(d time.Duration) int64 { return time.Now().Add(-d).UnixMilli() }
	must(t, client.Do(ctx, "QUORD.BACKUP", "ARCHIVED", fmt.Sprintf(`{"time_ms":%d,"gap_ms":%d}`, ago(10*time.Minute), ago(5*time.Hour))).Err())
	b := newBrowser(ctx, t)
	b.do(chromedp.Navigate("http://" + c.Nodes[0].HTTPAddr + "/"))
	b.sees("#figures", `Continuous backup\s+1\d min old\s+a gap 5 h ago`)
	b.inEveryLook("archive")
}
