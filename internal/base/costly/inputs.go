// Package costly reads files with the costliest inputs of commands, and measures the memory that an input takes. It is for tests.
//
// The notation of a file:
//
//	== NAME MIB    a section, with its command-memory-limit
//	+ COMMAND      data for the section
//	a|b            the line with each of these words
//	3( a b% )      a b1 a b2 a b3
//	<3:a%,>        a1,a2,a3,
//	␣ ⏎ ∅          a space, a line break, nothing
package costly

import (
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// Section is a section of a file. Its lines have no alternatives any more.
type Section struct {
	Name          string
	MiB           int
	Setup, Inputs []string
}

// Read returns the sections of testdata/costliest.txt.
func Read(t *testing.T) (sections []*Section) {
	text, err := os.ReadFile("testdata/costliest.txt")
	if err != nil {
		t.Fatal(err)
	}
	var s *Section
	for line := range strings.Lines(string(text)) {
		switch fields := strings.Fields(line); {
		case len(fields) == 0 || fields[0] == "#":
		case fields[0] == "==":
			s = &Section{Name: fields[1], MiB: Number(fields[2])}
			sections = append(sections, s)
		case fields[0] == "+":
			s.Setup = append(s.Setup, alternatives(fields[1:])...)
		default:
			s.Inputs = append(s.Inputs, alternatives(fields)...)
		}
	}
	return sections
}

// Number parses a number of a file, and panics if it is none.
func Number(s string) int {
	n, err := strconv.Atoi(s)
	if err != nil {
		panic(err)
	}
	return n
}

// alternatives returns a line for each choice among the words with |.
func alternatives(fields []string) (lines []string) {
	for i, field := range fields {
		if choices := strings.Split(field, "|"); len(choices) > 1 {
			for _, choice := range choices {
				lines = append(lines, alternatives(slices.Concat(fields[:i], []string{choice}, fields[i+1:]))...)
			}
			return lines
		}
	}
	return []string{strings.Join(fields, " ")}
}

var (
	repeatedWords = regexp.MustCompile(`^(\d+)\($`)
	repeatedText  = regexp.MustCompile(`<(\d+):([^<>]*)>`)
	whiteSpace    = strings.NewReplacer("␣", " ", "⏎", "\n", "∅", "")
)

// Expand returns the arguments for the words of a line.
func Expand(fields []string) (args []string) {
	for ; len(fields) > 0; fields = fields[1:] {
		if m := repeatedWords.FindStringSubmatch(fields[0]); m != nil {
			end := slices.Index(fields, ")")
			args = append(args, withNumbers(Number(m[1]), Expand(fields[1:end])...)...)
			fields = fields[end:]
			continue
		}
		args = append(args, repeatedText.ReplaceAllStringFunc(whiteSpace.Replace(fields[0]), func(s string) string {
			m := repeatedText.FindStringSubmatch(s)
			if !strings.Contains(m[2], "%") {
				return strings.Repeat(m[2], Number(m[1]))
			}
			return strings.Join(withNumbers(Number(m[1]), m[2]), "")
		}))
	}
	return args
}

// withNumbers repeats texts, with the numbers from 1 on in the place of %.
func withNumbers(n int, texts ...string) []string {
	all := make([]string, 0, n*len(texts))
	for i := range n {
		number := strconv.Itoa(i + 1)
		for _, text := range texts {
			all = append(all, strings.ReplaceAll(text, "%", number))
		}
	}
	return all
}
