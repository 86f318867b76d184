package differential

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Scripts written for Redis get the same results, errors and effects in Quord. The files in testdata/scripts contain one
// script after the other, separated by lines with "---".
func TestScriptsAgreeWithRedis(t *testing.T) {
	names, err := filepath.Glob("testdata/scripts/*.lua")
	if err != nil || len(names) == 0 {
		t.Fatal("no scripts", err)
	}
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		t.Run(strings.TrimSuffix(filepath.Base(name), ".lua"), func(t *testing.T) {
			redis := newTestRedis(t)
			view := &memview.View{Max: maxValue}
			for script := range strings.SplitSeq(string(text), "\n---\n") {
				args := [][]byte{
					[]byte("EVAL"), []byte(script), []byte("2"), []byte("key1"), []byte("key2"), []byte("a"), []byte("10"), []byte("3.5"), {},
				}
				want, err := redis.Do(args)
				if err != nil {
					t.Fatalf("%s\n%v", script, err)
				}
				view.Time = time.Now().UnixMilli()
				if got := evaluate(view, args); !bytes.Equal(want, got) {
					t.Errorf("%s\nredis: %s\nquord: %s", script, shorten(want), shorten(got))
				}
			}
		})
	}
}

// Libraries of functions written for Redis work in Quord. The file contains one command after the other, separated by lines
// with "---". Its last argument may follow in further lines.
func TestFunctionsAgreeWithRedis(t *testing.T) {
	text, err := os.ReadFile("testdata/functions.txt")
	if err != nil {
		t.Fatal(err)
	}
	redis, view := newTestRedis(t), &memview.View{Max: maxValue}
	view.SetRESP3(true)
	for block := range strings.SplitSeq(strings.TrimSuffix(string(text), "\n"), "\n---\n") {
		line, last, more := strings.Cut(block, "\n")
		var args [][]byte
		for _, word := range strings.Fields(line) {
			args = append(args, []byte(word))
		}
		if more {
			args = append(args, []byte(last))
		}
		want, err := redis.Do(args)
		if err != nil {
			t.Fatalf("%s\n%v", block, err)
		}
		view.Time = time.Now().UnixMilli()
		var got []byte
		if spec := command.Resolve(args); spec != nil && spec.Inside != nil {
			got = spec.Inside(view, args, nil)
		} else {
			got = evaluate(view, args)
		}
		if strings.HasPrefix(line, "FUNCTION LIST") && unordered(t, want) == unordered(t, got) {
			continue
		}
		if !bytes.Equal(want, got) {
			t.Errorf("%s\nredis: %s\nquord: %s", block, shorten(want), shorten(got))
		}
	}
}

// unordered formats the reply of FUNCTION LIST with sorted arrays: Redis lists libraries and functions in random order.
func unordered(t *testing.T, reply []byte) string {
	t.Helper()
	v, rest, err := resp.Parse(reply)
	if err != nil || len(rest) != 0 {
		t.Fatalf("%q: %v", reply, err)
	}
	var format func(resp.Value) string
	format = func(v resp.Value) string {
		if len(v.Elems) == 0 {
			return canonical(v)
		}
		var parts []string
		for _, e := range v.Elems {
			parts = append(parts, format(e))
		}
		if v.Kind == '*' {
			slices.Sort(parts)
		}
		return string(v.Kind) + strings.Join(parts, " ")
	}
	return format(v)
}
