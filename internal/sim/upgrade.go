package sim

import (
	"time"

	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
)

// raiseFormat lets an operator raise the format to the newest one at a random moment among the faults, and repeat that until all
// running nodes use it.
func (r *run) raiseFormat() {
	w, chance, newest := r.w, r.w.generator("upgrade"), registry.Format
	var try func()
	try = func() {
		if r.raised() {
			return
		}
		if m := w.serving(chance); m != nil {
			w.logf("an operator raises the format at %s", m.Name())
			m.Do(func(c *core.Core) {
				c.Change(registry.Command{ChangeSettings: &registry.ChangeSettings{Format: &newest}}, func(error) {})
			})
		}
		w.after(time.Second, try)
	}
	w.after(between(chance, 0, r.opts.Length/2), try)
}

// raised reports whether there are running nodes, and all use the newest format.
func (r *run) raised() bool {
	running := r.w.Running()
	for _, m := range running {
		if uint32(m.proc.core.Format()) != registry.Format {
			return false
		}
	}
	return len(running) > 0
}
