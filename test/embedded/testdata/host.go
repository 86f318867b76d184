package main

import (
	"flag"
	"fmt"
	"log"
	"log/slog"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// With HOST_CHECKS, the program runs the example, and prints whatever that has left behind.
func init() {
	if os.Getenv("HOST_CHECKS") == "" {
		return
	}
	flag.VisitAll(func(f *flag.Flag) { fmt.Println("an import has added the flag", f.Name) })
	before := globals()
	main()
	if after := globals(); after != before {
		fmt.Printf("before: %s\nafter: %s\n", before, after)
	}
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		var stacks strings.Builder
		_ = pprof.Lookup("goroutine").WriteTo(&stacks, 1)
		if text := stacks.String(); !strings.Contains(text, "quorddb") && !strings.Contains(text, "pebble") && !strings.Contains(text, "os/signal") {
			os.Exit(0)
		} else if time.Now().After(deadline) {
			log.Fatalf("goroutines are left:\n%s", text)
		}
	}
}

func globals() string {
	percent := debug.SetGCPercent(100)
	debug.SetGCPercent(percent)
	all := fmt.Sprintf("%d %d %d %p %p", percent, debug.SetMemoryLimit(-1), runtime.GOMAXPROCS(0), slog.Default(), log.Writer())
	families, _ := prometheus.DefaultGatherer.Gather()
	for _, f := range families {
		all += " " + f.GetName()
	}
	return all
}
