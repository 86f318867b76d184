package breadth

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	_ "github.com/quorddb/quord/internal/base/seed"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// A new command must not be slow unnoticed. A data command is one of Redis that has keys or reads the database.
func TestTheWalkHasEveryDataCommand(t *testing.T) {
	measured := map[string]bool{}
	for _, set := range walk(1, 20, 1) {
		for _, l := range set.loads {
			for _, name := range l.commands {
				measured[name] = true
			}
		}
	}
	for _, c := range command.List() {
		for _, s := range append([]*eval.Spec{c}, c.Subcommands...) {
			usesData := s.First > 0 || s.Flags&eval.ReadOnly != 0 && s.Categories&eval.KeyspaceCategory != 0
			if usesData && c.Group != "module" && c.Group != "pubsub" && s.Subcommands == nil && !measured[s.FullName()] {
				t.Errorf("inputs.go has no input for %s", s.FullName())
			}
		}
	}
}

// expand returns the commands of a template.
func expand(t *testing.T, parsed template) (commands [][][]byte) {
	t.Helper()
	v := values{random: rand.New(rand.NewPCG(1, 1)), letters: letters(), reply: []byte("cursor")}
	v.numbers[ownKey] = 7
	for _, c := range parsed.commands {
		n, rest, err := resp.Elements(v.appendCommand(nil, c))
		args := make([][]byte, n)
		for i := 0; i < n && err == nil; i++ {
			args[i], rest, err = resp.BulkAt(rest)
		}
		if err != nil || n == 0 || len(rest) > 0 {
			t.Fatalf("a command of %d words leaves %q: %v", n, rest, err)
		}
		commands = append(commands, args)
	}
	return commands
}

// A mistyped input would otherwise show only in the middle of a long run.
func TestAllInputsAreCommands(t *testing.T) {
	names := map[string]bool{}
	for _, set := range slices.Concat(hardWork, idleWork, mixes, walk(1, 20, 1)) {
		texts := []string{set.fill}
		for _, l := range set.loads {
			if names[l.name] {
				t.Errorf("two loads have the name %s", l.name)
			}
			names[l.name], texts = true, append(texts, l.prepare)
			for _, p := range l.mix {
				texts = append(texts, p.operation)
			}
		}
		for _, text := range texts {
			parsed, err := parseTemplate(text)
			if err != nil {
				t.Fatal(err)
			}
			for _, args := range expand(t, parsed) {
				if s, problem := command.Check(args, nil); s == nil {
					t.Errorf("%s: %s", text, problem)
				}
			}
		}
	}
}

func TestTemplates(t *testing.T) {
	parsed, err := parseTemplate("GET a<k> / 2( SET %<_>x <reply> ; )")
	if got, want := fmt.Sprintf("%q", expand(t, parsed)), `[["GET" "a7"] ["SET" "1 x" "cursor"] ["SET" "2 x" "cursor"]]`; err != nil || got != want {
		t.Fatalf("got %s and %v, want %s", got, err, want)
	}
	if !parsed.commands[0].wait || parsed.commands[1].wait {
		t.Error("the operation must wait after its first command only")
	}
	for _, text := range []string{"<k", "<key>", "<-1B>", "<99999999B>", "99999999999999999999( a )"} {
		if _, err := parseTemplate(text); err == nil {
			t.Errorf("%s was accepted", text)
		}
	}
}

func FuzzTemplate(f *testing.F) {
	f.Add("GET a<k> / 2( SET %<_>x <9B> ; )")
	long := regexp.MustCompile(`[\d%]{4}`) // such numbers only take memory
	f.Fuzz(func(t *testing.T, text string) {
		if parsed, err := parseTemplate(long.ReplaceAllString(text, "x")); err == nil {
			expand(t, parsed)
		}
	})
}

// A command that fails or finds nothing must not count as a fast one.
func TestOnlyRepliesWithResultsCount(t *testing.T) {
	for reply, counts := range map[string]bool{
		"$2 17 ": true, "*2 $2 17 *3 $-1 *0 $2 -x ": true, "$-1 ": false, "*-1 ": false, "*0 ": false, "-ERR ": false, "*2 :1 -ERR ": false, "*2 :1 ": false,
	} {
		c := connection{in: bufio.NewReader(strings.NewReader(strings.ReplaceAll(reply, " ", "\r\n"))), keepReply: true}
		if err := c.skipReply(); (err == nil) != counts || counts && (c.in.Buffered() > 0 || string(c.reply) != "17") {
			t.Errorf("%s: %v, with the string %q and %d bytes left", reply, err, c.reply, c.in.Buffered())
		}
	}
}

func TestTheLowestShareComesFirst(t *testing.T) {
	rows := []row{
		{load{name: "a"}, "", figure{1, 1}, figure{}},
		{load{name: "b"}, valkey, figure{10, 2}, figure{10, 1}},
		{load{name: "c"}, redis, figure{20, 3}, figure{80, 1}},
	}
	sortByShare(rows)
	var out strings.Builder
	writeTable(&out, rows)
	const want = `| c | 20 (3.0) | Redis: 80 (1.0) | 0.25 | 3.0 |
| b | 10 (2.0) | 10 (1.0) | 1.00 | 2.0 |
| a | 1 (1.0) | | | |
`
	if !strings.HasSuffix(out.String(), want) {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
}
