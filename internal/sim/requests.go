package sim

import (
	"slices"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
)

// Submit sends a request as it is, apart from its Owner. It is not sent again after request.Moved.
func (m *Machine) Submit(r *request.Request) *Call { return m.submit(r, nil) }

func (m *Machine) submit(r *request.Request, then func(*Call)) *Call {
	p := m.proc
	c := &Call{p: p, req: r, Begun: m.w.now, once: true, then: then}
	r.Owner, p.calls = c, append(p.calls, c)
	p.post(func() {
		if r.Write || r.Commands[0].Spec.Route == eval.ToStep || !p.core.TryRead(m.now().Mono, r) {
			p.driver.Submit([]*request.Request{r})
			return
		}
		c.direct = true
		c.Ended(r)
	})
	return c
}

// SubmitTogether is like Submit for requests that reach the worker at the same time.
func (m *Machine) SubmitTogether(reqs ...*request.Request) (calls []*Call) {
	p := m.proc
	for _, r := range reqs {
		c := &Call{p: p, req: r, Begun: m.w.now, once: true}
		r.Owner, p.calls, calls = c, append(p.calls, c), append(calls, c)
	}
	p.post(func() { p.driver.Submit(slices.Clone(reqs)) })
	return calls
}

// Coordinate sends commands to the coordinator of transactions.
func (m *Machine) Coordinate(commands ...request.Command) *Call {
	return m.Submit(&request.Request{Layout: request.AnyLayout, Write: true, Coordinated: true, Commands: commands})
}
