package main

import (
	"context"
	"crypto/tls"
	"net"

	"github.com/quorddb/quord/internal/cli/bench"
)

var withTLS = variant{
	suffix: " with TLS", columns: "plain | TLS",
	change: func(c *bench.Config) {
		dialer := tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true}} // the verification costs the node nothing
		c.Dial = func(ctx context.Context, addr string) (net.Conn, error) { return dialer.DialContext(ctx, "tcp", addr) }
	},
	wanted: map[load]float64{{"GET", 16}: 20, {"SET", 16}: 20},
}

func tlsSystems(options) []system { return []system{withTLS.node()} }
