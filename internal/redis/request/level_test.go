package request

import (
	"testing"
	"time"
)

func TestLevelNames(t *testing.T) {
	for text, want := range map[string]Level{
		"leader": {}, "Quorum": {Kind: Quorum}, "quorum=2": {Kind: Quorum, Replicas: 2}, "SESSION": {Kind: Session},
		"stale=1.5s": {Kind: Stale, Age: 1500 * time.Millisecond},
	} {
		l, err := ParseLevel(text)
		if err != nil || l != want {
			t.Errorf("%s: %+v, %v; want %+v", text, l, err, want)
		}
		if again, err := ParseLevel(l.String()); err != nil || again != l {
			t.Errorf("%s: %s has become %+v, %v", text, l, again, err)
		}
	}
	for _, text := range []string{"", "leader=1", "quorum=", "quorum=0", "quorum=256", "session=1", "stale", "stale=5", "stale=0s", "stale=-1s", "stale=25h", "any"} {
		if l, err := ParseLevel(text); err == nil {
			t.Errorf("%q is the level %s", text, l)
		}
	}
}
