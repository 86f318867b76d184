package pubsub

import (
	"fmt"
	"strings"
	"testing"
)

func TestTheLimitOfChannelsNamesItsCause(t *testing.T) {
	a := newAnnounced()
	a.channels.list = make([]uint64, maxChannels-1)
	if err := a.full(Topic{Kind: Shard}); !strings.Contains(fmt.Sprint(err), "counts twice") {
		t.Errorf("before the raise, the last place gives a shard channel %v", err)
	}
	a.newFormat = true
	if err := a.full(Topic{Kind: Shard}); err != nil {
		t.Errorf("after the raise, the last place gives %v", err)
	}
	a.channels.list = make([]uint64, maxChannels)
	if err := a.full(Topic{Kind: Shard}); !strings.Contains(fmt.Sprint(err), "subscribed to 4194304 channels") {
		t.Errorf("no place gives %v", err)
	}
}
