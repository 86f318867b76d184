// Package resume keeps the panic of one test from ending the other tests of its package.
//
// A panic on any goroutine ends a Go process. So the tests run in a child process, and the parent reads their names from its
// verbose output. After a panic, another child runs the tests that have not ended. The package still fails.
package resume

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"

	"github.com/quorddb/quord/test/child"
)

// childVar is set in the process that runs the tests.
const childVar = "RESUME_CHILD"

// Main runs the tests, and exits. A package calls it from TestMain; run calls m.Run, and returns the exit code.
func Main(run func() int) {
	if os.Getenv(childVar) != "" {
		os.Exit(run())
	}
	flag.Parse()
	p := &progress{out: os.Stdout, quiet: flag.Lookup("test.v").Value.String() == "false"}
	os.Exit(p.runAll(flag.Lookup("test.skip").Value.String()))
}

// runAll starts children until one ends without a panic, and returns the exit code. skip is the user's -test.skip. Each child
// ends at least one test, which bounds their number.
func (p *progress) runAll(skip string) int {
	for first := true; ; first = false {
		before := len(p.ended)
		err := p.runChild(skip)
		if err == nil && first {
			return 0
		}
		if len(p.ended) == before { // a goroutine has panicked, and it belongs to one of these tests
			p.ended = append(p.ended, p.running...)
		}
		if !p.panicked || len(p.ended) == before {
			if err != nil {
				fmt.Fprintln(p.out, err)
			}
			return 1
		}
		fmt.Fprintln(p.out, "resume: the tests that have not ended run again, after the panic above")
	}
}

// runChild runs the tests that have not ended.
func (p *progress) runChild(skip string) error {
	args := slices.Clone(os.Args[1:])
	if p.quiet {
		args = append(args, "-test.v=true")
	}
	if len(p.ended) > 0 {
		args = append(args, "-test.skip="+strings.TrimSuffix("^("+strings.Join(p.ended, "|")+")$|"+skip, "|"))
	}
	cmd := exec.Command(os.Args[0], args...)
	cmd.Env, cmd.SysProcAttr = append(os.Environ(), childVar+"=1"), child.Attr()
	output, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		return err
	}
	p.read(output)
	return cmd.Wait()
}

// progress follows the verbose output of the children, and passes it on.
type progress struct {
	out io.Writer
	// quiet is set if the user has not asked for -v. The lines of a test are then printed only if it fails.
	quiet bool
	ended []string // top-level tests

	// Of the current child:
	running  []string // top-level tests that are neither waiting nor ended
	panicked bool
}

// event matches the lines that name a test, also with the mark of `go test -json`. It captures the verb, the top-level test,
// and a slash if the line is about a subtest.
var event = regexp.MustCompile(`^\x16?(?:===|---) (RUN|PAUSE|CONT|NAME|PASS|FAIL|SKIP):? +([^/\s]*)(/?)`)

// read follows the output of one child to its end.
func (p *progress) read(output io.Reader) {
	p.running, p.panicked = nil, false
	held, current := map[string]string{}, "" // the lines of each test, while it is quiet
	for lines := bufio.NewReader(output); ; {
		line, err := lines.ReadString('\n')
		verb := ""
		if m := event.FindStringSubmatch(line); m != nil {
			current = m[2]
			if m[3] == "" {
				verb = m[1]
			}
		}
		if crash := strings.HasPrefix(line, "panic: ") || strings.HasPrefix(line, "fatal error: "); crash || line == "PASS\n" || line == "FAIL\n" {
			p.panicked, current = crash && !strings.HasPrefix(line, "panic: test timed out"), ""
		}
		p.note(verb, current)
		switch {
		case !p.quiet || current == "":
			fmt.Fprint(p.out, line)
		case verb == "FAIL":
			fmt.Fprint(p.out, line, held[current])
			current = "" // the results of its subtests follow
		case !strings.HasPrefix(line, "=== "):
			held[current] += line
		}
		if err != nil {
			return
		}
	}
}

// note records what a top-level test does.
func (p *progress) note(verb, test string) {
	switch verb {
	case "RUN", "CONT":
		p.running = append(p.running, test)
	case "PASS", "FAIL", "SKIP":
		p.ended = append(p.ended, test)
		fallthrough
	case "PAUSE":
		p.running = slices.DeleteFunc(p.running, func(name string) bool { return name == test })
	}
}
