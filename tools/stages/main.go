// Command stages runs the stages of `make test`, `check`, `soak` and `release-check`, and ends with a summary: the time of each stage, the
// slowest tests, everything that was skipped, and a last line "N passed, N failed, N skipped".
//
//	stages [-strict] [-brief] [-beside 'STAGE...'] [-after 'STAGE...'] STAGE...
//
// A stage is a target of the Makefile. The stages run one after the other, and a failure does not stop the later ones.
// The stages of -beside run meanwhile at the lowest priority, so they use the processor while the others wait. Those of
// -after run when all others have ended, so they have the machine to themselves.
//
// A stage reports a skipped check as an event of `go test -json`, or as a line "SKIP what: why". With -strict, a skipped
// check fails its stage. With -brief, the summary only counts the skipped checks of each reason.
package main

import (
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"
)

// stage is the result of one target of the Makefile.
type stage struct {
	name      string
	wall, cpu time.Duration
	failures  []string // the failed tests, or the exit status
	skips     []string // each "what: why"
	tests     []timing // those that have passed
}

// timing is the duration of one top-level test.
type timing struct {
	name    string
	seconds float64
}

func main() {
	var opts options
	flag.BoolVar(&opts.strict, "strict", false, "fail a stage that skips a check")
	flag.BoolVar(&opts.brief, "brief", false, "count the skipped checks by their reasons, instead of naming each")
	beside := flag.String("beside", "", "stages that run beside the others at the lowest priority")
	after := flag.String("after", "", "stages that run when all others have ended")
	flag.Parse()

	begun := time.Now()
	var front, back []*stage
	var wg sync.WaitGroup
	wg.Go(func() { back = runAll(os.Stdout, strings.Fields(*beside), 19) })
	front = runAll(os.Stdout, flag.Args(), 0)
	wg.Wait()
	front = append(front, runAll(os.Stdout, strings.Fields(*after), 0)...)
	passed := summarize(os.Stdout, slices.Concat(back, front), time.Since(begun), opts)
	if !passed {
		os.Exit(1)
	}
}

// runAll runs targets one after the other, with the given niceness.
func runAll(out io.Writer, targets []string, niceness int) (stages []*stage) {
	for _, target := range targets {
		cmd := exec.Command("nice", "-n", fmt.Sprint(niceness), "make", "--no-print-directory", target, "JSON=-json")
		stages = append(stages, run(out, target, cmd))
	}
	return stages
}

// run runs the command of one stage, and prints its output as a plain `go test` would.
func run(out io.Writer, name string, cmd *exec.Cmd) *stage {
	fmt.Fprintf(out, "=== %s\n", name)
	s := &stage{name: name}
	output := newTranscript(out, s)
	cmd.Stdout, cmd.Stderr = output, output
	cmd.WaitDelay = 10 * time.Second // a process that the stage leaves behind fails it, instead of blocking the run
	begun := time.Now()
	err := runAndTell(cmd, output)
	output.flush()
	s.wall = time.Since(begun)
	if cmd.ProcessState != nil {
		s.cpu = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	}
	if err != nil && len(s.failures) == 0 {
		s.failures = []string{err.Error()}
	}
	fmt.Fprintf(out, "=== %s took %s\n", name, s.wall.Round(time.Second))
	return s
}

// progressEvery is the time between two lines that show that a stage is alive.
const progressEvery = 20 * time.Second

// runAndTell runs cmd, and prints its progress meanwhile.
func runAndTell(cmd *exec.Cmd, output *transcript) error {
	ended := make(chan error)
	go func() { ended <- cmd.Run() }()
	begun, tick := time.Now(), time.Tick(progressEvery)
	for {
		select {
		case err := <-ended:
			return err
		case <-tick:
			output.progress(time.Since(begun))
		}
	}
}
