package sim

import (
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/core/driver"
	"github.com/quorddb/quord/internal/serving/notices"
	"github.com/quorddb/quord/internal/storage/kv"
)

// effects implements driver.Host for a process.
type effects struct{ *Process }

func (p effects) Now() core.Now { return p.m.now() }

// Schedule draws a schedule. Its Place has no meaning without threads.
func (p effects) Schedule() (s driver.Schedule) {
	m, r := p.m, p.m.chance.pace
	switch {
	case !m.held && r.IntN(8) == 0:
		s.Delay = max(between(r, 0, m.diskLatency/8), 1)
		p.w.after(s.Delay, func() { p.post(p.driver.Resume) })
	case p.w.cfg.Meanwhile != nil:
		s.Meanwhile = p.w.cfg.Meanwhile[r.IntN(len(p.w.cfg.Meanwhile))]
	case m.held || r.IntN(4) > 0:
		s.Meanwhile = driver.Turns
	}
	return s
}

func (p effects) Begin(*core.Turn) {}

func (p effects) Send(to ident.NodeID, frame []byte) { p.send(to, frame) }

func (p effects) Write(w *kv.Write, sync bool) error {
	if w.Empty() && !sync {
		return nil
	}
	return p.write(w, sync)
}

func (p effects) Evaluate() *kv.Write { return p.core.Apply() }

func (p effects) Store(changes *kv.Write) error { return p.write(changes, false) }

func (p effects) Applied(messages *notices.Batch) {
	if messages != nil {
		p.postMessages(messages)
	}
	if !p.w.cfg.Unchecked {
		p.w.watch.look(p.Process)
	}
}
