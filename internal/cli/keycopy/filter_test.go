package keycopy

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/sketch"
)

// The sketches of Redis have the types of Quord's, but other bytes. A copy names each, small or large, and goes on.
func TestSketchesOfRedisAreRefused(t *testing.T) {
	for kind, chunk := range map[*sketch.Kind]any{
		sketch.Cuckoo: []any{int64(1), strings.Repeat("\x01", 38)}, sketch.CountMin: ReplyError("ERR unknown command"), sketch.TopK: ReplyError("NOPERM no"),
	} {
		for _, size := range []int64{100, 100 << 20} {
			answers := map[any]any{
				"SCAN": []any{"0", []any{"k"}}, "TYPE": kind.Name(), "PEXPIRETIME": int64(-1), "MEMORY": size,
				"DUMP": string(rdb.BeginModule(nil, kind.Name(), 0).End()), kind.ScanDump(): chunk,
			}
			r := Reader{Ask: func(_ context.Context, commands [][]any) (replies []any, err error) {
				for _, c := range commands {
					replies = append(replies, answers[c[0]])
				}
				return replies, nil
			}}
			got := ""
			err := r.Each(t.Context(), func(k *Key) error {
				got += fmt.Sprint(k.Elements, k.Build, k.Refused)
				return nil
			})
			if err != nil || got != "[] [] the type "+kind.Name()+" cannot be copied" {
				t.Errorf("a %s of %d bytes: %q, %v", kind.Noun, size, got, err)
			}
		}
	}
}
