//go:build testnames

package node

import (
	"context"
	"net"
	"os"
)

// In a build with the tag testnames, the process asks only the name server at the UDP address in TESTNAMES_SERVER, if that is set.
func init() {
	server := os.Getenv("TESTNAMES_SERVER")
	if server == "" {
		return
	}
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "udp", server)
	}}
}
