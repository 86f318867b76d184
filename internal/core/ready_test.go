package core_test

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/replica/survey"
	"github.com/quorddb/quord/internal/serving/readiness"
	"github.com/quorddb/quord/internal/serving/surveys"
	"github.com/quorddb/quord/internal/sim"
	"github.com/quorddb/quord/internal/storage/store/memstore"
)

// The first survey of a founder may come before its elections. It has nothing to copy, so the next one must not wait for copies.
func TestTabletsWithoutALeaderDelayNoSurvey(t *testing.T) {
	short.Skip(t, short.Size)
	w := newWorld(t, sim.Config{Seed: 1323, Tablets: 4096})
	founder := w.nodes[0].Core()
	w.until(time.Second, "the founder ready", func() bool { return founder.Ready() == nil })
	node := founder.Host()
	p, err := readiness.New(node, surveys.New(node, func() []survey.Tablet { return nil }), memstore.New(), nil)
	if err != nil {
		t.Fatal(err)
	}
	p.Tick()
	if wait := p.Next() - node.Now; p.Err() == nil || wait != 500*time.Millisecond {
		t.Errorf("the next survey comes after %v (%v)", wait, p.Err())
	}
}
