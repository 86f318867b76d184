package core_test

import (
	"strings"
	"testing"
	"time"
)

// An operator is not told to start a node whose replicas were replaced, unless enough nodes are away to break a majority.
func TestNoAdviceToStartAReplacedNode(t *testing.T) {
	w := newRing(t, 335, 5)
	asked := w.nodes[4]
	expect := func(when string, dead ...int) {
		t.Helper()
		advice := asked.Core().AbsenceAdvice()
		if len(dead) == 0 && advice != "" {
			t.Errorf("%s: %q, want no advice", when, advice)
		}
		for _, i := range dead {
			if id := w.nodes[i].Node().Short(); !strings.Contains(advice, id) {
				t.Errorf("%s: %q does not name node %s", when, advice, id)
			}
		}
	}
	expect("all are up")
	w.nodes[0].Kill()
	w.run(2 * time.Second)
	expect("one has just died", 0)
	w.run(replaceAfter + 10*time.Second)
	expect("it was replaced")
	w.nodes[1].Kill()
	w.run(replaceAfter + 10*time.Second)
	expect("two are away", 0, 1)
}
