package statemachine

import (
	"testing"

	"github.com/quorddb/quord/internal/base/format"
)

// The replicas of an older release refuse such a payload, so all must until the format is raised.
func TestRestoreTakesVersion15FromItsFormatOn(t *testing.T) {
	const payload = "\x1f\x01\x01\x01f\x01v\x0f\x00" + "\x00\x00\x00\x00\x00\x00\x00\x00" // a hash with a template, without a checksum
	for f, want := range map[format.Number]string{
		format.Payloads15.Since - 1: "-ERR DUMP payload version or checksum are wrong\r\n_\r\n",
		format.Payloads15.Since:     "+OK\r\n$1\r\nv\r\n",
	} {
		c := newCarts(t)
		c.state.raised = f
		c.resume()
		if got := string(c.submit(words("restore", "k", "0", payload)).Replies[0]) + string(c.read(line("hget k f"))); got != want {
			t.Errorf("format %d: %q, want %q", f, got, want)
		}
	}
}
