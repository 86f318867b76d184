//go:build soak

package watched

import (
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// The health panel warns of late requests at another node, and tells whether the keys are served as one node after the other dies.
func TestHealthPanel(t *testing.T) {
	ctx, c := newCluster(t, cluster.Config{Tablets: 1})
	b := newBrowser(ctx, t)
	b.do(chromedp.Navigate("http://" + c.Nodes[0].HTTPAddr + "/"))
	b.sees("#health", "^Healthy")

	client := redis.NewClient(&redis.Options{Addr: c.Nodes[1].Addr})
	defer client.Close()
	must(t, client.ConfigSet(ctx, "latency-objective", "1").Err())
	// The objective counts as missed only if requests are late in four periods of ten seconds.
	load := time.NewTicker(250 * time.Millisecond)
	defer load.Stop()
	for range 140 {
		must(t, client.Eval(ctx, "for i = 1, 300000 do end return redis.call('incr', KEYS[1])", []string{"n"}).Err())
		<-load.C
	}
	b.sees("#health", `(?s)^Healthy.*writes took longer than the latency-objective of 1ms`)

	must(t, c.Nodes[2].Kill())
	b.sees("#health", `^Not healthy\s+All keys are still served`)
	b.sees("#figures", `Keys\s+1\s`)
	must(t, c.Nodes[1].Kill())
	b.sees("#health", "^All keys are unavailable")
	b.sees("#figures", `Keys\s+Unknown`)
}
