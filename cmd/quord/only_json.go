package main

import (
	"io"
	"sync"

	"github.com/spf13/cobra"
)

// maxRemarks bounds the bytes of heldRemarks.
const maxRemarks = 64 << 10

// keepToJSON keeps other lines out of the output of --json. Behind `docker exec -t` or `ssh -t`, a program reads one stream, in which the
// terminal has mixed the output, the errors and the screen. Only the warning before a step that cannot be undone stays, which --yes
// skips. The result, if not nil, has replaced standard error.
func (a *app) keepToJSON(cmd *cobra.Command) *heldRemarks {
	isSet := func(name string) bool {
		set, _ := cmd.Flags().GetBool(name) // false for a verb without the flag
		return set
	}
	if !isSet("json") || !isTerminal(a.out) {
		return nil
	}
	a.onlyJSON = !a.atShell
	endless := isSet("follow") || cmd.Name() == "follow" || cmd.Name() == "dev" // standard error is their log
	if a.atShell || endless || !isTerminal(a.err) {
		return nil
	}
	held := &heldRemarks{to: a.err}
	a.err = held
	return held
}

// heldRemarks holds the end of a verb's standard error. It is safe for concurrent use.
type heldRemarks struct {
	to io.Writer

	mu   sync.Mutex
	text []byte
}

func (h *heldRemarks) Write(b []byte) (int, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.text = append(h.text, b...)
	h.text = h.text[max(len(h.text)-maxRemarks, 0):]
	return len(b), nil
}

// release prints the remarks, because they may explain a failure.
func (h *heldRemarks) release() {
	h.mu.Lock()
	defer h.mu.Unlock()
	_, _ = h.to.Write(h.text) // the exit code still tells of the failure
}
