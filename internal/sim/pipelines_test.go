package sim

import (
	"testing"
	"time"
)

// Pipelines keep their order and their results while tablets are split under them, and nodes fail.
func TestPipelinesAmongSplits(t *testing.T) {
	res := newRun(t, Options{
		Config: Config{Seed: 1, Tablets: 1, Quiet: true}, Nodes: 3, Clients: 1, Pipeliners: 8,
		Mix: newMix(t, "divide,divide,kill,isolate"), Length: 30 * time.Second,
	})
	for _, v := range res.Violations {
		t.Error(v)
	}
	if p := res.Pipelines; p.Redirected == 0 || p.Supplied == 0 || p.Divided == 0 || p.Scripts == 0 || p.Enclosed == 0 || p.Skipped == 0 {
		t.Errorf("the world lacks a case: %+v", p)
	}
}
