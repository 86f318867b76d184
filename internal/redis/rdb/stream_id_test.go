package rdb

import (
	"fmt"
	"testing"
)

func FuzzParseStreamID(f *testing.F) {
	f.Add(uint64(7), uint64(3), "")
	f.Add(^uint64(0), uint64(0), "-1")
	f.Fuzz(func(t *testing.T, time, number uint64, rest string) {
		text := fmt.Sprintf("%d-%d", time, number)
		if id, ok := ParseStreamID(text); !ok || id != (StreamID{time, number}) {
			t.Errorf("%s is parsed as %v, %t", text, id, ok)
		}
		if id, ok := ParseStreamID(text + "x" + rest); ok {
			t.Errorf("%q is parsed as %v", text+"x"+rest, id)
		}
	})
}
