package statemachine

import (
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// costlySection is a section of testdata/costliest.txt, whose head describes the notation.
type costlySection struct {
	name          string
	mib           int
	setup, inputs []string
}

func readCostlySections(t *testing.T) (sections []*costlySection) {
	text, err := os.ReadFile("testdata/costliest.txt")
	if err != nil {
		t.Fatal(err)
	}
	var s *costlySection
	for line := range strings.Lines(string(text)) {
		switch fields := strings.Fields(line); {
		case len(fields) == 0 || fields[0] == "#":
		case fields[0] == "==":
			s = &costlySection{name: fields[1], mib: mustAtoi(fields[2])}
			sections = append(sections, s)
		case fields[0] == "+":
			s.setup = append(s.setup, alternatives(fields[1:])...)
		default:
			s.inputs = append(s.inputs, alternatives(fields)...)
		}
	}
	return sections
}

func mustAtoi(s string) int {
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

// expand returns the arguments for the words of a line.
func expand(fields []string) (args []string) {
	for ; len(fields) > 0; fields = fields[1:] {
		if m := repeatedWords.FindStringSubmatch(fields[0]); m != nil {
			end := slices.Index(fields, ")")
			args = append(args, withNumbers(mustAtoi(m[1]), expand(fields[1:end])...)...)
			fields = fields[end:]
			continue
		}
		args = append(args, repeatedText.ReplaceAllStringFunc(whiteSpace.Replace(fields[0]), func(s string) string {
			m := repeatedText.FindStringSubmatch(s)
			if !strings.Contains(m[2], "%") {
				return strings.Repeat(m[2], mustAtoi(m[1]))
			}
			return strings.Join(withNumbers(mustAtoi(m[1]), m[2]), "")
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
