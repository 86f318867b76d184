package statemachine

import (
	"fmt"
	"math"
	"slices"

	"github.com/quorddb/quord/internal/base/format"
)

// This file holds the behaviour of format 1 that later formats have changed. It must stay exactly as it is.

// internalError returns the error text for a command whose evaluation has panicked. Format 1 includes the cause, which may be a
// text of Go's runtime, and differ between replicas that were built with different versions of Go.
func internalError(f format.Number, name []byte, cause any) string {
	if !f.Has(format.QuietDefects) {
		return fmt.Sprintf("ERR internal error: %.64q failed: %v", name, cause)
	}
	return fmt.Sprintf("ERR internal error: %.64q failed, and has no effect; the logs of the replicas name the cause", name)
}

// checkEntry is like CheckKnown for the commands of an entry. Format 1 checks nothing, and answers an unknown command with an error.
func checkEntry(f format.Number, e *Entry) error {
	if !f.Has(format.TabletFormats) {
		return nil
	}
	return CheckKnown(e.Commands)
}

// store is like add, but then drops the session with the oldest last write if there are more than maxSessions. A retry of its
// node may be applied twice. Later formats park the session (parked.go).
func (w *dedupTable) store(o RequestID, replies []byte) (apart bool, dropped []RequestID) {
	apart, dropped = w.add(o, replies)
	if len(w.sessions) > maxSessions {
		i := w.oldest()
		dropped = append(dropped, w.dropBelow(&w.sessions[i], math.MaxUint64)...)
		w.sessions = slices.Delete(w.sessions, i, i+1)
	}
	return apart, dropped
}
