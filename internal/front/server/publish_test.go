package server

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorddb/quord/internal/cluster/pubsub"
)

// A subscription that began just before a write does not get its repeated message. The operator can see that.
func TestWithheldMessagesAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newPipedServer(t, Config{}, newFakeNode(t, 1))
		old, young := s.patient(), s.patient()
		old.asks("SUBSCRIBE a", `*["subscribe" "a" (integer) 1]`)
		time.Sleep(time.Second)
		young.asks("SUBSCRIBE a", `*["subscribe" "a" (integer) 1]`)
		clients := s.Deliver(&pubsub.Message{Channel: []byte("a"), Stamp: &pubsub.Stamp{Again: true, Time: time.Now().UnixMilli()}})
		old.says(`*["message" "a" ""]`)
		if clients != 1 || s.Withheld() != 1 {
			t.Errorf("the message reaches %d clients, and is withheld from %d", clients, s.Withheld())
		}
	})
}
