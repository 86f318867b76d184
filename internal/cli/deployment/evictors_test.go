package deployment

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/cli/client"
)

// The zeros in the INFO of a stalled node must not pass for a cluster without data or evictions.
func TestAStalledNodeHasNoFigures(t *testing.T) {
	for cluster, stalled := range map[string]bool{"": true, "0f3cfe66": false} {
		s := &Server{clients: map[int]*client.Client{}, Login: client.Login{Addr: "node", Protocol: 2, Through: func() net.Conn {
			near, far := net.Pipe()
			go io.Copy(io.Discard, far) //nolint:errcheck // it ends with the connection
			text := "evicted_keys:0\r\nmaster_replid:" + cluster + "\r\n"
			go fmt.Fprintf(far, "$%d\r\n%s\r\n", len(text), text)
			return near
		}}}
		info, err := s.figures(t.Context(), "stats")
		s.close()
		if stalled != (err != nil && strings.Contains(err.Error(), "stalled")) || stalled == (info["evicted_keys"] == "0") {
			t.Errorf("with the cluster %q: %v, %v", cluster, info, err)
		}
	}
}
