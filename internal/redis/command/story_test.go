package command_test

import (
	"bytes"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/eval"
)

var update = flag.Bool("update", false, "write the replies into the stories instead of comparing them")

// story runs a script. Each line is a command, and the indented line after it is the reply. "at N" sets the tablet's
// time in milliseconds, "max N" sets the limit of values, "sweep N" removes at most N expired keys,
// and "data" shows the tablet's contents. "exec KEY=VERSION ; COMMAND ; COMMAND" executes a transaction with watched keys.
// "format N" chooses the format. Arguments may be quoted as in Go.
type story struct{ view *memview.View }

func newStory() *story { return &story{&memview.View{Time: 1_000_000}} }

func (s *story) tell(t *testing.T, line string) string {
	t.Helper()
	args := split(t, line)
	switch string(args[0]) {
	case "at":
		s.view.Time = number(t, args[1])
		return ""
	case "sweep":
		sweep(s.view, int(number(t, args[1])))
		return ""
	case "max":
		s.view.Max = int(number(t, args[1]))
		return ""
	case "format":
		s.view.Rules = format.Number(number(t, args[1]))
		return ""
	case "exec":
		args = transaction(t, args[1:])
	case "data":
		return strings.ReplaceAll(strings.TrimSuffix(dump(s.view), "\n"), "\n", "\n  ")
	}
	var reply []byte
	if args[0][0] == '_' {
		reply = evaluate(s.view, args, nil)
	} else {
		reply = []byte(run(s.view, args))
	}
	if !oneReply(reply) {
		t.Errorf("%s answers %q, which is not one reply", line, reply)
	}
	q := strconv.Quote(string(reply))
	return q[1 : len(q)-1]
}

// transaction returns the internal command for a transaction in a story.
func transaction(t *testing.T, words [][]byte) [][]byte {
	t.Helper()
	var tx eval.Transaction
	for ; len(words) > 0 && string(words[0]) != ";"; words = words[1:] {
		key, version, _ := bytes.Cut(words[0], []byte("="))
		tx.Watched = append(tx.Watched, eval.WatchedKey{Key: key, Version: uint64(number(t, version))})
	}
	for len(words) > 0 {
		words = words[1:]
		n := slices.IndexFunc(words, func(w []byte) bool { return string(w) == ";" })
		if n < 0 {
			n = len(words)
		}
		tx.Commands = append(tx.Commands, eval.Command{Args: words[:n]})
		words = words[n:]
	}
	return tx.Encode(true)
}

func number(t *testing.T, b []byte) int64 {
	t.Helper()
	n, err := strconv.ParseInt(string(b), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// split splits a line at spaces outside quotes.
func split(t *testing.T, line string) [][]byte {
	t.Helper()
	var args [][]byte
	for rest := strings.TrimSpace(line); rest != ""; rest = strings.TrimLeft(rest, " ") {
		if rest[0] == '"' {
			quoted, err := strconv.QuotedPrefix(rest)
			if err != nil {
				t.Fatalf("%s: %v", line, err)
			}
			word, _ := strconv.Unquote(quoted)
			args, rest = append(args, []byte(word)), rest[len(quoted):]
			continue
		}
		word, after, _ := strings.Cut(rest, " ")
		args, rest = append(args, []byte(word)), after
	}
	return args
}

// The stories document the replies and errors of each command. The first line of a story states the property that users
// rely on.
func TestStories(t *testing.T) {
	files, err := filepath.Glob("testdata/stories/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no stories: %v", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			told := retell(t, string(text))
			if *update {
				if err := os.WriteFile(file, []byte(told), 0o644); err != nil {
					t.Fatal(err)
				}
				return
			}
			want, got := strings.Split(string(text), "\n"), strings.Split(told, "\n")
			for i := range max(len(want), len(got)) {
				if i >= len(want) || i >= len(got) || want[i] != got[i] {
					t.Fatalf("%s:%d: the story goes otherwise:\n%s", file, i+1, strings.Join(got[max(0, i-2):min(i+2, len(got))], "\n"))
				}
			}
		})
	}
}

func retell(t *testing.T, text string) string {
	s := newStory()
	var b strings.Builder
	for line := range strings.Lines(text) {
		switch trimmed := strings.TrimSpace(line); {
		case strings.HasPrefix(line, "  "):
			continue // a reply, which is generated again
		case trimmed == "" || trimmed[0] == '#':
			b.WriteString(line)
			continue
		default:
			b.WriteString(trimmed + "\n")
			if reply := s.tell(t, trimmed); reply != "" {
				b.WriteString("  " + reply + "\n")
			}
		}
	}
	return b.String()
}
