package breadth

import (
	"bytes"
	"fmt"
	"iter"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/redis/resp"
)

// Size describes the data of an Operation.
type Size struct {
	// Elements is the number of elements of a collection.
	Elements int
	// Bytes is the length of a string or a value, and up to 1 MiB the least length of a member. With 0 they are short.
	Bytes int
}

// Operation is an input of the walk, for tests that compare replies.
type Operation struct {
	// Name is the text of the input. Two operations with the same Template have the same commands.
	Name, Template string
	// Fill deletes the keys and stores the data. The operations of a family share this slice.
	Fill []Command
	// Prepare runs once after Fill.
	Prepare []Command
	// Commands returns the commands for the first string in the last reply to Prepare.
	Commands func(reply []byte) []Command
}

// Command holds the words of a command.
type Command = [][]byte

var (
	shortValues  = regexp.MustCompile(`<(10|20|100)B>`)
	elementNames = regexp.MustCompile(`\b(element|member|other|item|place)(%|<|1)`)
)

// Operations returns the inputs of all data commands. The first two keys hold values, and the third takes results. It panics if the size is
// beyond the bounds of a template.
func Operations(size Size, keys [3]string) iter.Seq[Operation] {
	length := max(size.Bytes, 100)
	sizes := strings.NewReplacer("$N", strconv.Itoa(size.Elements), "$HB", "100B", "$H", strconv.Itoa(size.Elements/2), "$SB", fmt.Sprint(length, "B"), "$S", "100",
		"a<k>", keys[0], "b<k>", keys[1], "c<k>", keys[2])
	sized := func(text string) string {
		if size.Bytes > 0 {
			text = shortValues.ReplaceAllString(text, "<$$SB>")
			text = elementNames.ReplaceAllString(text, "$1<pad>$2")
		}
		return sizes.Replace(text)
	}
	return func(yield func(Operation) bool) {
		v := values{elements: size.Elements, random: rand.New(rand.NewPCG(1, 1)), letters: make([]byte, length+1000)}
		for i := range v.letters {
			v.letters[i] = byte('a' + v.random.IntN(26))
		}
		v.numbers[element], v.numbers[newNumber] = int64(size.Elements+1)/2, int64(size.Elements)+1
		v.padding = bytes.Repeat([]byte{'.'}, min(size.Bytes, 1<<20)) // the names in a top-k list have 4 MiB together
		for _, f := range inputs {
			fillText := sized("DEL a<k> b<k> c<k> ; " + f.fill)
			fill := v.expand(fillText, nil)
			for line := range strings.Lines(strings.TrimSpace(f.operations)) {
				name := strings.TrimSpace(line)
				text, _, _ := strings.Cut(name, " # ")
				o := Operation{Name: name, Template: fillText + " => " + sized(text), Fill: fill}
				prepare, rest, prepared := strings.Cut(text, " => ")
				if prepared {
					o.Prepare, text = v.expand(sized(prepare), nil), rest
				}
				o.Commands = func(reply []byte) []Command { return v.expand(sized(text), reply) }
				if !yield(o) {
					return
				}
			}
		}
	}
}

// expand returns the commands of a template.
func (v *values) expand(text string, reply []byte) (commands []Command) {
	t, err := parseTemplate(text)
	if err != nil {
		panic(err)
	}
	v.reply = reply
	for _, c := range t.commands {
		parsed, _, _ := resp.Parse(v.appendCommand(nil, c)) // an array of bulk strings
		var words Command
		for _, word := range parsed.Elems {
			words = append(words, word.Text)
		}
		commands = append(commands, words)
	}
	return commands
}
