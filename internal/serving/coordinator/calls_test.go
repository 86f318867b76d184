package coordinator

import (
	"testing"
	"time"
)

// Other traffic on its link does not hide a silent tablet for long. A batch that is repeated waits longer, so a long value gets through.
func TestExtensionsEnd(t *testing.T) {
	for patience, want := range []time.Duration{maxExtension, 2 * maxExtension} {
		s, k := silence{patience: patience}, &call{limit: mostSilence}
		for s.mayExtend(k) && k.sent < time.Hour {
			k.extend(k.sent + k.limit)
		}
		if k.sent != want {
			t.Errorf("after %d timeouts, a call is extended by %v, want %v", patience, k.sent, want)
		}
	}
}
