package redisfile

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/cli/keycopy"
)

// As in Redis, only the commands of the last file may be cut off, and an unfinished transaction leaves nothing.
func TestFilesThatAreCutOff(t *testing.T) {
	const snapshot = "REDIS0009\x00\x01a\x011\xff\x00\x00\x00\x00\x00\x00\x00\x00"
	whole := commands("SET a 1", "MULTI", "SELECT 1", "SET b "+strings.Repeat("v", 1<<17), "SET c 1", "EXEC")
	set, unfinished := commands("SET d 1"), commands("MULTI", "DEL b", "SET d 1")
	for name, c := range map[string]struct {
		files []string
		want  string // the keys and the Tail, or a part of the error
	}{
		"whole":          {[]string{whole, set}, "[0a 0d 1b 1c]"},
		"header":         {[]string{whole + set[:1]}, "[0a 1b 1c] 1 false"},
		"last byte":      {[]string{whole + set[:len(set)-1]}, fmt.Sprint("[0a 1b 1c] ", len(set)-1, " false")},
		"transaction":    {[]string{whole + unfinished}, fmt.Sprint("[0a 1b 1c] ", len(unfinished), " true")},
		"within EXEC":    {[]string{whole + unfinished + "*1\r\n$4\r\nEX"}, fmt.Sprint("[0a 1b 1c] ", len(unfinished)+10, " true")},
		"after a base":   {[]string{snapshot, set[:9]}, "[0a] 9 false"},
		"after preamble": {[]string{snapshot + set + set[:9]}, "[0a 0d] 9 false"},
		"earlier file":   {[]string{whole + set[:9], set}, "cut off at command 7"},
		"snapshot":       {[]string{snapshot[:12]}, "cut off"},
		"zeros":          {[]string{whole + "\x00\x00\x00"}, "damaged at command 7"},
	} {
		dir, manifest := t.TempDir(), ""
		write := func(name, text string) {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		for i, text := range c.files {
			write(fmt.Sprint(i), text)
			manifest += fmt.Sprintf("file %d seq %[1]d type i\n", i)
		}
		write("a.manifest", manifest)
		d, err := OpenTruncated(t.Context(), dir)
		if err != nil {
			if !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: %v, want %s", name, err, c.want)
			}
			continue
		}
		var keys []string
		err = d.Each(t.Context(), Visitor{Key: func(k *keycopy.Key) error {
			keys = append(keys, fmt.Sprint(k.Database, k.Name))
			return nil
		}})
		slices.Sort(keys)
		got := fmt.Sprint(keys)
		if d.Tail != nil {
			got = fmt.Sprintf("%s %d %t", got, d.Tail.Bytes, d.Tail.InTransaction)
		}
		if closed := d.Close(); got != c.want || err != nil || closed != nil {
			t.Errorf("%s: %s, %v, %v, want %s", name, got, err, closed, c.want)
		}
	}
}
