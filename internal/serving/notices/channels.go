package notices

import (
	"bytes"
	"fmt"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/redis/eval"
)

// maxSingleFields bounds the bytes of a batch's messages about single fields, each of which repeats its key. Each counts
// singleFieldBytes more.
const maxSingleFields, singleFieldBytes = 16 << 20, 256

// Masters returns pubsub.Message.Master for a key.
type Masters func(database uint8, key []byte) ident.NodeID

// notify adds the messages of a keyspace notification to a batch, for each kind of channel that is switched on.
func (n *Notices) notify(b *Batch, e *eval.Event, masters Masters) {
	key, fields := e.Subject()
	var master ident.NodeID
	if masters != nil {
		master = masters(e.Database, key)
	}
	add := func(channel, payload []byte) {
		b.add(pubsub.Publication{Message: pubsub.Message{Channel: channel, Payload: payload, Master: master}, Expendable: true}, n.ordered)
	}
	if n.channels&eval.KeyChannel != 0 {
		add(fmt.Appendf(nil, "__keyspace@%d__:%s", e.Database, key), []byte(e.Name))
	}
	if n.channels&eval.EventChannel != 0 {
		add(fmt.Appendf(nil, "__keyevent@%d__:%s", e.Database, e.Name), key)
	}
	switch string(fields) {
	case "":
		return
	case eval.TooManyFields:
		n.dropped.Add(1)
		return
	}
	if n.channels&eval.FieldKeyChannel != 0 {
		add(fmt.Appendf(nil, "__subkeyspace@%d__:%s", e.Database, key), fmt.Appendf(nil, "%s|%s", e.Name, fields))
	}
	if n.channels&eval.FieldEventChannel != 0 {
		add(fmt.Appendf(nil, "__subkeyevent@%d__:%s", e.Database, e.Name), fmt.Appendf(nil, "%d:%s|%s", len(key), key, fields))
	}
	if n.channels&eval.FieldChannel != 0 && !bytes.ContainsRune(key, '\n') { // a subscriber could not tell where such a key ends
		for field := range eval.FieldsIn(fields) {
			b.singleFields += len(key) + len(field) + singleFieldBytes
			if b.singleFields > maxSingleFields {
				n.dropped.Add(1)
				continue
			}
			add(fmt.Appendf(nil, "__subkeyspaceitem@%d__:%s\n%s", e.Database, key, field), []byte(e.Name))
		}
	}
	if n.channels&eval.FieldPairChannel != 0 {
		add(fmt.Appendf(nil, "__subkeyspaceevent@%d__:%s|%s", e.Database, e.Name, key), fields)
	}
}
