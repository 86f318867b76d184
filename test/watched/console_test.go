//go:build soak

package watched

import (
	"context"
	"encoding/base64"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

const (
	password = "correct horse"
	markup   = `<img src=x onerror=alert(1)>`
)

// fill stores keys of several types, and keeps reading and writing until the test ends.
func fill(ctx context.Context, t *testing.T, n *cluster.Node) *redis.Client {
	t.Helper()
	client := redis.NewClient(&redis.Options{Addr: n.Addr, Password: password, ReadTimeout: time.Minute})
	_, err := client.Pipelined(ctx, func(p redis.Pipeliner) error {
		for i := range 1000 {
			p.HSet(ctx, fmt.Sprint("user:", i), "name", fmt.Sprint("User ", i), "plan", "free", "visits", i)
			p.Set(ctx, fmt.Sprint("session:", i), strings.Repeat("s", 20+i), time.Duration(20+i)*time.Minute)
			p.ZAdd(ctx, "scores", redis.Z{Member: fmt.Sprint("user:", i), Score: float64(i)})
		}
		p.Set(ctx, markup, "<script>alert(2)</script>", 0)
		return nil
	})
	must(t, err)
	must(t, client.Do(ctx, "QUORD.KEYSPACE", "SET", "PREFIX", "session:", "READ", "session").Err())
	must(t, client.Do(ctx, "QUORD.KEYSPACE", "SET", "PREFIX", "scores", "READ", "stale=5s").Err())
	must(t, client.ConfigSet(ctx, "slowlog-log-slower-than", "0").Err())

	ctx, cancel := context.WithCancel(ctx)
	var load sync.WaitGroup
	load.Go(func() {
		// Commands may fail while a node dies.
		for i := 0; ctx.Err() == nil; i++ {
			client.HIncrBy(ctx, fmt.Sprint("user:", i%1000), "visits", 1)
			client.Get(ctx, fmt.Sprint("session:", i%1000))
			_, _ = client.Pipelined(ctx, func(p redis.Pipeliner) error {
				for range 10 {
					p.Get(ctx, markup)
					p.ZRevRange(ctx, "scores", 0, 2)
					p.ZScore(ctx, "scores", "user:1")
				}
				return nil
			})
			time.Sleep(20 * time.Millisecond)
		}
	})
	t.Cleanup(func() {
		cancel()
		load.Wait()
		client.Close()
	})
	return client
}

func (b *browser) open(view string) {
	b.t.Helper()
	b.press(`nav a[href="#`+view+`"]`, "\r")
	b.sees("#"+view, ".")
}

// A visitor uses every view by keyboard, while a node dies, one joins, a tablet is split, and the page's own node dies.
func TestConsole(t *testing.T) {
	ctx, c := newCluster(t, cluster.Config{Nodes: 6, Tablets: 32, ReplaceAfter: 5 * time.Second, Password: password})
	client := fill(ctx, t, c.Nodes[0])
	b := newBrowser(ctx, t)

	b.do(chromedp.Navigate("http://" + c.Nodes[0].HTTPAddr + "/"))
	b.press("#login [name=password]", "wrong\r")
	b.sees("#login-error", "password is wrong")
	b.inEveryLook("login")
	b.press("#login [name=password]", password+"\r")
	b.sees("#health", "^Healthy")
	b.checkComplaints(`401 .*/console/login`)

	browseData(b)
	browseRing(b)
	watchChanges(ctx, b, c, client)
	browseMachines(b, c.Nodes[4])
	browseActivity(b, c.Nodes[4])

	b.open("overview")
	b.sees("#events", `(?s)A split.*has joined.*is down`)
	b.sees("#events time", `\d\d:\d\d:\d\d (UTC|[+-]\d\d:\d\d)`)
	b.sees("#events", `CONFIG SET slowlog-log-slower-than 0 by user default from 127\.0\.0\.1:\d+ at node [0-9a-f]{8}`)
	b.sees("#health", "^Healthy")
	b.sees("#figures", `6 of 7(?s).*2,002`)
	b.sees("#chart-latency", `p99\.9\s*[\d.]+ m?s`)
	b.sees("#chart-ops", `on 6 nodes`)
	b.inEveryLook("overview")
	b.checkComplaints()

	must(t, c.Nodes[0].Kill())
	b.sees("#lost", `This node (has stopped|does not answer)(?s).*`+regexp.QuoteMeta(c.Nodes[1].HTTPAddr))
	b.inEveryLook("lost")
	drawLargeCluster(b)
	b.press("#lost a", "\r")
	b.sees("#login", "Log in")
	b.checkComplaints(`net::ERR_.*` + regexp.QuoteMeta(c.Nodes[0].HTTPAddr))
}

func browseData(b *browser) {
	b.open("data")
	b.sees("#keyspaces", "session:")
	b.sees("#hot tbody", regexp.QuoteMeta(markup)+`\s+[1-9]`)
	b.press(`#hot button[data-id="0:`+base64.RawURLEncoding.EncodeToString([]byte("scores"))+`"]`, "\r")
	b.sees("#value", `^scores\s+zset`)
	b.press("#search [name=prefix]", "<img\r")
	b.sees("#page", "^Page 1: 1 key$")
	b.sees("#keys", regexp.QuoteMeta(markup)+`\s+string\s+\d+ B\s+never\s+([0-9a-f]{8}\s*){3}`)
	b.press("#keys button", "\r")
	b.sees("#value", regexp.QuoteMeta("<script>alert(2)</script>"))
	b.await(`document.querySelectorAll("main img, main script").length`, "^0$")

	b.press("#search [name=prefix]", "s\r")
	b.sees("#keys", `session:\d+\s+string\s+[\d.]+ (Ki)?B\s+in \d+`)
	b.press("#measure", "\r")
	b.sees("#measured", "1,001 keys in all")
	b.sees("#large tbody", `^\s*scores\s+zset`)
	b.press("#large button", "\r")
	b.sees("#value", `(?s)zset, 1,000 elements.*Page 1: 100`)
	b.press(`#value [data-id=later]`, "\r")
	b.sees("#value", "Page 2: 100")
	b.press("#next", "\r")
	b.sees("#page", "^Page 2")
	b.press("#measure-usage", "\r")
	b.sees("#usage", `(?s)session:\*\s+[\d.]+ KiB\s+1,000 keys.*scores`)
	b.inEveryLook("data")
}

func browseMachines(b *browser, dead *cluster.Node) {
	b.open("machines")
	b.sees("#usage-of-nodes", `up\s+[\d.]+( to [\d.]+)? ms\s+[\d.]+ [KM]iB stored\s+[\d.]+ \w+ free of .*\s+[\d.]+ MiB\s+with .*\s+\d+ %\s+of \d+ %\s+\d+\s+of [\d,]+\s+[\d.]+ (s|min)`)
	b.sees("#usage-of-nodes", regexp.QuoteMeta(dead.Addr)+`\s+north\s+down\s+–\s+No figures: it is down`)
	b.press(`#tablet-order [data-id=slots]`, "\r")
	b.sees("#tablets tbody", `^\s*0–\d+\s+[\d.]+ (Ki)?B`)
	b.inEveryLook("nodes")
}

func browseActivity(b *browser, dead *cluster.Node) {
	b.open("activity")
	b.sees("#commands", `hincrby\s+[\d,]+\s+[\d.]*[1-9][\d.]*\s+[\d.]+ m?s`)
	b.sees("#slowlog", `(?i)hincrby user:|get session:`)
	b.sees("#clients", `default\s+127\.0\.0\.1\s+go-redis`)
	for _, part := range []string{"#commands", "#slowlog", "#clients"} {
		b.sees(part, regexp.QuoteMeta(dead.Addr)+", which is down")
	}
	b.await(`document.querySelectorAll("main img, main script").length`, "^0$")
	b.inEveryLook("activity")
}

func browseRing(b *browser) {
	b.open("ring")
	b.await(`document.querySelectorAll("#circle .disc").length`, "^6$")
	b.sees("#zones", `^east\s+north\s+west$`)
	ids, err := chromedp.Run(b.ctx, chromedp.Evaluate[[]string](`[...document.querySelectorAll("#nodes button")].map(e => e.dataset.id)`))
	must(b.t, err)
	if len(ids) != 6 {
		b.t.Fatalf("the table has the nodes %q", ids)
	}
	for _, id := range ids {
		b.press(`#nodes button[data-id="`+id+`"]`, "\r")
		b.sees("#route", `(?s)The token of\s+`+id+`.*finger 1.*successor 1`)
	}
	b.inEveryLook("fingers")
	for i, mode := range []string{"recursive", "iterative"} {
		b.press("#lookup select", mode[:1])
		b.await(`document.querySelector("#lookup select").value`, mode)
		// A lookup has no hop if this node owns the position. These keys lie in many tablets.
		for k := range 20 {
			key := fmt.Sprint("user:", 20*i+k+42)
			b.press("#lookup input", key+"\r")
			b.sees("#hops", key+` of database 0 has slot \d+(?s).*Leader: \s*[0-9a-f]{8}`)
			if hops, _ := chromedp.Run(b.ctx, chromedp.Evaluate[int](`document.querySelectorAll("#hops li").length`)); hops > 0 {
				break
			}
		}
		b.sees("#hops li", "asks")
	}
	b.inEveryLook("ring")
}

// largeCluster gives the page the state of 100 nodes in a repair, and returns the milliseconds that it takes to draw them.
const largeCluster = `Promise.all([import("/pages/stream.js"), import("/pages/ring.js")]).then(([{ state }, { ring }]) => {
	const id = (n) => String(n % 100).padStart(8, "0"), list = (length, of) => Array.from({ length }, (_, i) => of(i));
	const before = { ...state };
	state.members = { ...state.members, nodes: list(100, (n) => ({ id: id(n), addr: "10.0.0." + n, zone: "z" + n % 3, state: "up" })) };
	state.positions = Object.fromEntries(list(100, (n) => [id(n), list(64, (i) => Math.imul(n * 64 + i, 2654435761) >>> 0)]));
	state.tablets = list(16384, (i) => ({ slots: [i, i], leader: id(i * 7), replicas: list(3, (r) => id(i * 7 + r)) }));
	state.tablets[5].split = { step: "counting", done: 1, total: 4 };
	state.health = { status: { ...state.health.status, healthy: false, why: ["30 tablets lack replicas"] }, repair: { done: 10, total: 40, left_s: 300 } };
	const start = performance.now();
	ring.draw();
	const took = performance.now() - start;
	state.beat += 10e3;
	state.tablets[5].split.done = 2;
	ring.draw();
	Object.assign(state, before);
	return took;
})`

// drawLargeCluster needs a page without a stream, which would replace the state.
func drawLargeCluster(b *browser) {
	b.open("ring")
	took, err := chromedp.Run(b.ctx, chromedp.Evaluate[float64](largeCluster, chromedp.EvalAwaitPromise))
	must(b.t, err)
	b.t.Logf("100 nodes and 16,384 tablets are drawn in %.0f ms", took)
	b.sees("#work", `(?s)10 of 40 tablets done, about 5 min left.*Splitting tablet 5: counting, about 20 s left`)
	b.await(`(n => n > 100 && n < 1000)(document.querySelectorAll("#circle *").length)`, "true")
	b.picture("large")
}

func watchChanges(ctx context.Context, b *browser, c *cluster.Cluster, client *redis.Client) {
	must(b.t, c.Nodes[4].Kill())
	b.sees("#work", `Start node [0-9a-f]{8} at `+regexp.QuoteMeta(c.Nodes[4].Addr))
	b.picture("death")
	b.sees("#work", "^Healthy")
	b.sees("#nodes", `down\s+north\s+`+regexp.QuoteMeta(c.Nodes[4].Addr)+`\s+0\s+0`)

	fresh, err := c.Add()
	must(b.t, err)
	fresh.Env = append(fresh.Env, "QUORD_ZONE=north")
	must(b.t, fresh.Start())
	b.sees("#nodes", `up\s+north\s+`+regexp.QuoteMeta(fresh.Addr)+`\s+\d+\s+[1-9]`)
	b.picture("join")
	must(b.t, fresh.WaitReady(ctx))
	b.sees("#work", "^Healthy")

	eventually(ctx, b.t, func() error { return client.Do(ctx, "QUORD.SPLIT", 0).Err() })
}
