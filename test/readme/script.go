package readme

import (
	"fmt"
	"regexp"
	"strings"
)

// Command is one command and its expected output.
type Command struct {
	Line       int // in the document, from 1
	Text       string
	Want       []string
	Background bool // keeps running while the next commands run
	Skip       bool
}

// prompt begins a line with a command.
const prompt = "$ "

// Parse returns the commands of all console blocks of a Markdown document.
func Parse(document string) ([]Command, error) {
	var commands []Command
	var info string // the info string of the current block; "" outside of blocks
	for i, line := range strings.Split(document, "\n") {
		fence, isFence := strings.CutPrefix(strings.TrimSpace(line), "```")
		switch {
		case isFence && info == "":
			info = strings.TrimSpace(fence)
			if info == "" {
				info = "text"
			}
		case isFence:
			info = ""
		case !strings.HasPrefix(info, "console"):
		case strings.HasPrefix(line, prompt):
			commands = append(commands, Command{
				Line: i + 1, Text: strings.TrimPrefix(line, prompt),
				Background: strings.Contains(info, "background"), Skip: strings.Contains(info, "skip"),
			})
		case len(commands) == 0:
			return nil, fmt.Errorf("line %d: output without a command before it: %q", i+1, line)
		default:
			last := &commands[len(commands)-1]
			last.Want = append(last.Want, line)
		}
	}
	return commands, nil
}

var (
	advice   = regexp.MustCompile("run `([^`]+)`")
	position = regexp.MustCompile(`UTC +(\d+-\d+) `)
)

// Advice returns the first command that an output tells its reader to run, or "" if there is none.
func Advice(output []string) string { return first(advice, output) }

// Position returns the position of the first change that `quord changes` lists, or "" if there is none.
func Position(output []string) string { return first(position, output) }

func first(pattern *regexp.Regexp, output []string) string {
	found := pattern.FindStringSubmatch(strings.Join(output, "\n"))
	if found == nil {
		return ""
	}
	return found[1]
}

// variable lists the patterns that differ from one run to the next, in the order of their replacement.
var variable = []struct {
	pattern *regexp.Regexp
	becomes string
}{
	{regexp.MustCompile(`\b(devel\b|v\d+\.\d+\.\d+\S*)`), "VERSION"},
	{regexp.MustCompile(`\b[0-9a-f]{8,}(…|\b)`), "ID"},
	{regexp.MustCompile(`/tmp/[^\s'"]+`), "DIR"},
	{regexp.MustCompile(`\b(\d+(\.\d+)?(ns|us|µs|ms|s|m|h))+\b`), "TIME"},
	{regexp.MustCompile(`\d+(\.\d+)?`), "N"},
	{regexp.MustCompile(`\b(N \w+?)s?\b`), "$1"}, // 1 hop, 2 hops
	{regexp.MustCompile(`[─━═-]{3,}`), "---"},
	{regexp.MustCompile(`\s+`), " "},
}

// Shape returns a line with all variable parts replaced.
func Shape(line string) string {
	for _, v := range variable {
		line = v.pattern.ReplaceAllString(line, v.becomes)
	}
	return strings.TrimSpace(line)
}

// Match reports whether the output has the expected shape. Blank lines are ignored.
func Match(want, got []string) bool { return match(shapes(want), shapes(got)) }

func shapes(lines []string) []string {
	var all []string
	for _, line := range lines {
		if s := Shape(line); s != "" {
			all = append(all, s)
		}
	}
	return all
}

func match(want, got []string) bool {
	for len(want) > 0 {
		if want[0] == "..." {
			for skip := range len(got) + 1 {
				if match(want[1:], got[skip:]) {
					return true
				}
			}
			return false
		}
		if len(got) == 0 || want[0] != got[0] {
			return false
		}
		want, got = want[1:], got[1:]
	}
	return len(got) == 0
}
