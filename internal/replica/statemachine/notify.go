package statemachine

import (
	"bytes"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
)

// maxFieldBytes bounds the lists of fields in the events of one entry, because a script may name a long field many times.
const maxFieldBytes = 4 << 20

// Notify implements eval.View. A command that replaces a whole value has further events, in the order of Redis.
func (v *writeView) Notify(class eval.EventClasses, name string, key []byte) {
	if v.m.Notify&overwriteEvents == 0 {
		v.addEvent(class, name, key)
		return
	}
	switch name {
	case "set", "sortstore", "sdiffstore", "sinterstore", "sunionstore", "zdiffstore", "zinterstore", "zunionstore", "zrangestore",
		"georadiusstore", "geosearchstore":
		v.notifyOverwrite(key)
		v.addEvent(class, name, key)
	case "rename_to", "copy_to", "restore":
		v.addEvent(class, name, key)
		v.notifyOverwrite(key)
	default:
		v.addEvent(class, name, key)
	}
}

func (v *writeView) addEvent(class eval.EventClasses, name string, key []byte) {
	if v.m.Notify&class != 0 {
		v.m.Events = append(v.m.Events, eval.NewNotification(v.selected, name, key, nil))
	}
}

// FieldRoom implements eval.FieldNotifier.
func (v *writeView) FieldRoom() (room int, wanted bool) {
	return maxFieldBytes - v.m.fieldBytes, v.m.Notify&eval.FieldChannels != 0
}

// NotifyFields implements eval.FieldNotifier.
func (v *writeView) NotifyFields(name string, key, fields []byte) {
	v.m.fieldBytes += len(fields)
	v.m.Events = append(v.m.Events, eval.NewNotification(v.selected, name, key, fields))
}

const overwriteEvents = eval.OverwrittenEvent | eval.TypeChangedEvent

// overwrite describes the key that the current command has changed last. The view notes it, because a further lookup by the command would
// count as work on one replica only.
type overwrite struct {
	valid         bool
	key           []byte
	before, after record.Kind // 0 if the key does not exist
}

// noteOverwrite notes that a record of a kind replaces old, which is zero if there was none. The kind of a deletion is 0.
func (v *writeView) noteOverwrite(key []byte, old *record.Record, kind record.Kind) {
	if v.m.Notify&overwriteEvents == 0 {
		return
	}
	o := &v.overwrite
	if !o.valid || !bytes.Equal(o.key, key) {
		*o = overwrite{valid: true, key: append(o.key[:0], key...)}
		if !old.Expired(v.now) {
			o.before = old.Kind
		}
	}
	o.after = kind
}

func (v *writeView) notifyOverwrite(key []byte) {
	o := &v.overwrite
	if o.valid && bytes.Equal(o.key, key) && o.before != 0 && o.after != 0 {
		v.addEvent(eval.OverwrittenEvent, "overwritten", key)
		if o.before != o.after {
			v.addEvent(eval.TypeChangedEvent, "type_changed", key)
		}
	}
	o.valid = false // MSET may name the key again
}

// NextCommand implements eval.View.
func (v *writeView) NextCommand() {
	if v.m.dry != nil && v.m.dry.needsLog(v) {
		v.m.dry.giveUp()
	}
	v.view.NextCommand()
	v.overwrite.valid = false
}
