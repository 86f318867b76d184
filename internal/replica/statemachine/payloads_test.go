package statemachine

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
)

// The replicas of an older release refuse such a payload, so all must until the format is raised.
func TestRestoreTakesVersionsFromTheirFormatsOn(t *testing.T) {
	for version, rule := range map[string]*format.Rule{"\x0f": format.Payloads15, "\x11": format.Payloads17} {
		payload := "\x1f\x01\x01\x01f\x01v" + version + "\x00" + "\x00\x00\x00\x00\x00\x00\x00\x00" // a hash with a template, without a checksum
		for f, want := range map[format.Number]string{
			rule.Since - 1: "-ERR DUMP payload version or checksum are wrong\r\n_\r\n",
			rule.Since:     "+OK\r\n$1\r\nv\r\n",
		} {
			c := newCarts(t)
			c.state.raised = f
			c.resume()
			if got := string(c.submit(words("restore", "k", "0", payload)).Replies[0]) + string(c.read(line("hget k f"))); got != want {
				t.Errorf("version %q in format %d: %q, want %q", version, f, got, want)
			}
		}
	}
}

// A worker gives up a job whose count of deliveries is high. With a negative one, it would try a job that has failed for good.
func TestAFatalJobKeepsItsCount(t *testing.T) {
	// The DUMP of Redis 8.8.0 after XNACK k g FATAL IDS 1 1-1.
	const id = "\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x01"
	const payload = "\x1b\x01\x10" + id + "\x1d\x1d\x00\x00\x00\n\x00\x01\x01\x00\x01\x01\x01\x81f\x02\x00\x01\x02\x01\x00\x01\x00\x01\x81v\x02\x04\x01\xff" +
		"\x01\x01\x01\x01\x01\x00\x00\x01\x01\x01g\x01\x01\x01\x01" + id + "\x00\x00\x00\x00\x00\x00\x00\x00\x81\x7f\xff\xff\xff\xff\xff\xff\xff" +
		"\x01\x01w+\x8f\xa8\xb2\xa2\x01\x00\x00+\x8f\xa8\xb2\xa2\x01\x00\x00\x00\x01" + id + "@d@d\x00\x00\x00\x0e\x00\x89\xc7\x03\x9f\xfaz]\xef"
	for f, want := range map[format.Number]string{
		format.FatalDeliveries.Since - 1: ":-9223372036854775807\r\n",
		format.FatalDeliveries.Since:     ":9223372036854775807\r\n",
	} {
		c := newCarts(t)
		c.state.raised = f
		c.resume()
		c.submit(words("restore", "k", "0", payload), line("xautoclaim k g n 0 0"), line("xreadgroup group g n streams k 0"))
		if got := string(c.read(line("xpending k g - + 1"))); !strings.HasSuffix(got, want) {
			t.Errorf("format %d: the pending entry is %q, want the count %q", f, got, want)
		}
	}
}
