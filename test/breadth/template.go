package breadth

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/redis/resp"
)

// template describes the commands of one operation. In its text, spaces separate words, and these words have a meaning:
//
//	;         ends a command
//	/         ends a command, and waits for the replies so far
//	...       like /, and then repeats the command until the first string of its reply is 0, as at the end of a scan
//	50( a b ) repeats words; within them, % counts from 1
//
// A word may contain placeholders. The first four keep their value throughout an operation:
//
//	<k>      the number of a key. Connections have different keys, if there are enough
//	<hot>    the number of any key, by Zipf's law
//	<e>      the number of an element, from 1
//	<new>    a number that grows with each operation, and exceeds those of the elements
//	<any>    the number of an element, chosen anew each time
//	<100B>   so many random letters
//	<reply>  the first string in the connection's latest reply that had one
//	<pad>    the dots that make the name of an element long
//	<_> <nl> a space, and the end of a line
type template struct {
	commands []pattern
	uses     [placeholders]bool
}

// pattern describes a command.
type pattern struct {
	words [][]piece
	wait  bool
	scans bool
}

// piece is a part of a word.
type piece struct {
	kind placeholder
	text string // of a literal
	size int    // of randomLetters
}

type placeholder int

const (
	literal placeholder = iota
	ownKey
	hotKey
	element
	newNumber
	anyElement
	randomLetters
	lastReply
	padding
	placeholders
)

var (
	namedPieces = map[string]piece{
		"<k>": {kind: ownKey}, "<hot>": {kind: hotKey}, "<e>": {kind: element}, "<new>": {kind: newNumber}, "<any>": {kind: anyElement},
		"<reply>": {kind: lastReply}, "<pad>": {kind: padding}, "<_>": {text: " "}, "<nl>": {text: "\n"},
	}
	repetition = regexp.MustCompile(`(\d+)\( (.*?) \)`)
)

// Bounds of a repetition and of random letters.
const maxRepeats, maxLetters = 100_000, 16 << 20

func parseTemplate(text string) (t template, err error) {
	text = repetition.ReplaceAllStringFunc(text, func(match string) string {
		parts := repetition.FindStringSubmatch(match)
		n, _ := strconv.Atoi(parts[1]) // the highest int if there are too many digits
		if n > maxRepeats {
			err = fmt.Errorf("%s repetitions are more than %d", parts[1], maxRepeats)
			return ""
		}
		var all strings.Builder
		for i := range n {
			all.WriteString(strings.ReplaceAll(parts[2], "%", strconv.Itoa(i+1)) + " ")
		}
		return all.String()
	})
	if err != nil {
		return t, err
	}
	var words [][]piece
	for word := range strings.FieldsSeq(text + " ;") {
		if word != ";" && word != "/" && word != "..." {
			pieces, err := t.parseWord(word)
			if err != nil {
				return t, err
			}
			words = append(words, pieces)
		} else if words != nil {
			t.commands, words = append(t.commands, pattern{words, word != ";", word == "..."}), nil
		}
	}
	return t, nil
}

func (t *template) parseWord(word string) (pieces []piece, err error) {
	for {
		before, rest, found := strings.Cut(word, "<")
		if before != "" {
			pieces = append(pieces, piece{text: before})
		}
		if !found {
			return pieces, nil
		}
		name, after, closed := strings.Cut(rest, ">")
		p, known := namedPieces["<"+name+">"]
		if digits, ok := strings.CutSuffix(name, "B"); ok {
			size, err := strconv.Atoi(digits)
			p, known = piece{kind: randomLetters, size: size}, err == nil && size >= 0 && size <= maxLetters
		}
		if !closed || !known {
			return nil, fmt.Errorf("%q has an invalid placeholder", word)
		}
		pieces, word, t.uses[p.kind] = append(pieces, p), after, true
	}
}

// values holds what the placeholders of one connection stand for.
type values struct {
	numbers  [placeholders]int64
	elements int
	random   *rand.Rand
	letters  []byte // random ones; no placeholder asks for more
	reply    []byte
	padding  []byte
	word     []byte // memory for appendCommand
}

// appendCommand appends a command in RESP.
func (v *values) appendCommand(dst []byte, c pattern) []byte {
	dst = resp.AppendArray(dst, len(c.words))
	for _, pieces := range c.words {
		word := v.word[:0]
		for _, p := range pieces {
			switch p.kind {
			case literal:
				word = append(word, p.text...)
			case anyElement:
				word = strconv.AppendInt(word, v.anyElement(), 10)
			case randomLetters:
				word = append(word, v.letters[v.random.IntN(len(v.letters)-p.size+1):][:p.size]...)
			case lastReply:
				word = append(word, v.reply...)
			case padding:
				word = append(word, v.padding...)
			default:
				word = strconv.AppendInt(word, v.numbers[p.kind], 10)
			}
		}
		dst, v.word = resp.AppendBulk(dst, word), word
	}
	return dst
}

func (v *values) anyElement() int64 { return 1 + v.random.Int64N(int64(max(v.elements, 1))) }
