package redisfile

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/redis/rdb"
)

// Redis could not load a file with Quord's own sketches. The file lacks them, and each is named.
func TestAFileForRedisNamesTheSketchesThatItLacks(t *testing.T) {
	var file bytes.Buffer
	w, err := NewWriter(&file, rdb.Common)
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	for _, words := range [][]any{{"CF.ADD", "a", "x"}, {"CMS.INITBYDIM", "b", 1 << 20, 5}, {"TOPK.RESERVE", "c", 3}, {"SET", "s", "v"}} {
		if _, refusal, err := w.keys.do(t.Context(), 0, words...); errors.Join(refusal, err) != nil {
			t.Fatal(refusal, err)
		}
	}
	var refused string
	err = w.Finish(t.Context(), func(k *keycopy.Key) error {
		refused += fmt.Sprintln(k.Name, k.Refused)
		return nil
	})
	if err != nil || strings.Count(refused, "a file of Redis cannot hold") != 3 {
		t.Fatalf("refused %q: %v", refused, err)
	}
	if lines, err := content(t, file.String()); err != nil || !slices.Equal(lines, []string{"0 s 0 [v] <nil>"}) {
		t.Errorf("the file has %q: %v", lines, err)
	}
}

// The commands in a file of Redis would build other sketches here.
func TestSketchesInAnAppendOnlyFileAreRefused(t *testing.T) {
	keys := replayed(t, commands("cf.add a x", "CMS.INITBYDIM b 9 2", "TOPK.RESERVE c 3", "COPY c d"))
	for _, name := range []string{"a", "b", "c", "d"} {
		if keys[name] == nil || keys[name].Refused == nil {
			t.Errorf("%s is %+v", name, keys[name])
		}
	}
}
