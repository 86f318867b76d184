package notices

import (
	"bytes"
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// A long key with many fields must not fill the memory of its leader, and each lost message is counted.
func TestMessagesAboutFieldsAreBounded(t *testing.T) {
	const fields, fit = 1000, 256
	n := Notices{channels: eval.FieldChannel}
	n.PublishCommitted(statemachine.Events{
		eval.NewNotification(0, "hset", make([]byte, maxSingleFields/fit-singleFieldBytes-1), bytes.Repeat([]byte(",1:f"), fields)[1:]),
		eval.NewNotification(0, "hset", []byte("k"), []byte(eval.TooManyFields)),
	}, nil)
	if sent := len(n.Published().Messages); sent != fit || n.Dropped() != fields-fit+1 {
		t.Errorf("%d messages are sent, and %d dropped", sent, n.Dropped())
	}
}

// fieldList is an eval.FieldNotifier that keeps the latest list.
type fieldList struct {
	eval.View
	list []byte
}

func (*fieldList) FieldRoom() (int, bool)                    { return 1 << 30, true }
func (l *fieldList) NotifyFields(_ string, _, fields []byte) { l.list = fields }

// Fields with any bytes come out of their list as they went in, and a malformed list does no harm.
func FuzzFields(f *testing.F) {
	f.Add([]byte("0:,4:,1:a,9:cut"))
	f.Fuzz(func(t *testing.T, b []byte) {
		v, fields := new(fieldList), append(slices.Collect(eval.FieldsIn(b)), b)
		eval.NotifyFields(v, "hset", nil, fields...)
		if got := slices.Collect(eval.FieldsIn(v.list)); !slices.EqualFunc(got, fields, bytes.Equal) {
			t.Errorf("%q is read as %q", fields, got)
		}
	})
}
