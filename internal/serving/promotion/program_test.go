package promotion

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/internal/serving/allkeys"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/sim"
)

// program is a process of `quord standby`.
type program struct {
	*world
	name        string
	dead        bool
	interrupted bool
	resumeAt    time.Duration
	loads       time.Duration // the time that it needs for the archive
	latency     time.Duration // of each command
	// before, if not nil, is called with "begin", "check", "promote", or the parameter that the program is about to set.
	before func(step string)

	// These are the results of its Copier.
	incomplete bool
	doubts     []string
	unreleased error

	became bool // it has passed Become
	result Result
	err    error
}

func (p *program) ended() bool  { return p.dead }
func (p *program) stalls() bool { return p.Now() < p.resumeAt }

func (p *program) kill() {
	p.logf("%s is killed", p.name)
	p.dead = true
}

func (p *program) stall(d time.Duration) {
	p.logf("%s stalls for %v", p.name, d)
	p.resumeAt = p.Now() + d
}

func (w *world) start(verb string, at *sim.Machine, fn func(host) (Result, error)) *program {
	w.programs++
	p := &program{world: w, name: fmt.Sprint(verb, " ", w.programs), loads: w.upTo(2 * time.Second), err: errors.New("killed")}
	w.logf("%s starts at %s", p.name, at.Name())
	w.spawn(p, func() {
		p.result, p.err = fn(host{&connection{program: p, node: slices.Index(w.nodes, at)}, &p.interrupted})
		p.dead, w.reports = true, append(w.reports, p.result)
		w.logf("%s ends with %+v, %v", p.name, p.result, p.err)
	})
	return p
}

// follow starts `quord standby follow`.
func (w *world) follow(at *sim.Machine, d Discard) *program {
	return w.start("follower", at, func(h host) (_ Result, err error) {
		if d != 0 {
			if d, err = d.Use(h, false); err != nil {
				return Result{}, err
			}
		}
		t := new(Terms)
		c := h.plan(t)
		if err := Become(h, h.CountKeys, t, d); err != nil {
			return Result{}, err
		}
		h.became = true
		return Follow(h, c, t)
	})
}

// promote starts `quord standby promote`.
func (w *world) promote(at *sim.Machine, args ...string) *program {
	return w.start(fmt.Sprint("promotion ", args), at, func(h host) (Result, error) {
		p := Promotion{Host: h, Force: slices.Contains(args, "--force"), DryRun: slices.Contains(args, "--dry-run"), CheckLimits: func() error { return nil }}
		if slices.Contains(args, "SOURCE") {
			p.Archive = func(t *Terms) (Copier, error) { return h.plan(t), nil }
		}
		return p.Promote()
	})
}

// connection leads from a program to one node.
type connection struct {
	*program
	node    int
	job     string
	attempt uint32
	check   func(admin.Backups) error
}

func (c *connection) next() { c.node = (c.node + 1) % len(c.nodes) }

// host is the Host of a program.
type host struct {
	*connection
	cancelled *bool
}

func (h host) another() host { return host{&connection{program: h.program, node: h.node}, h.cancelled} }

const replyTimeout = 10 * time.Second

// send executes one command. Its node may still do that after the timeout.
func send[T any](h host, fn func(*session) (T, error)) (none T, _ error) {
	h.wait(h.after(0)) // a killed program sends nothing in its deferred calls
	n, delay := h.nodes[h.node], h.latency
	switch {
	case *h.cancelled:
		return none, client.ErrInterrupted
	case !n.Running() || n.Core().Slots() == nil:
		return none, client.ErrUnreachable
	case h.restless && h.rng.IntN(60) == 0:
		delay += h.upTo(2 * replyTimeout)
	}
	s, late := &session{h.world, n, n.Core(), h.attempt}, h.after(replyTimeout)
	reply, err := none, client.ErrClosed
	t := h.spawn(s, func() {
		s.wait(s.after(delay))
		reply, err = fn(s)
	})
	h.wait(func() bool { return t.over || late() || *h.cancelled })
	return reply, err
}

// repeat is send with the repetitions of target.Quord.
func repeat[T any](h host, fn func(*session) (T, error)) (reply T, err error) {
	for late := h.after(time.Minute); ; {
		if err = h.renew(); err == nil {
			reply, err = send(h, fn)
		}
		if !target.MayPass(err) {
			return reply, err
		}
		h.next()
		h.attempt = 0
		if target.KindOf(err) == target.Passing && client.Code(err) != "TRYAGAIN" || late() || h.Sleep(target.RetryPause) != nil {
			return reply, err
		}
	}
}

func (h host) renew() error {
	job := h.job
	if job == "" || h.attempt != 0 {
		return nil
	}
	attempt, err := send(h, func(s *session) (uint32, error) { return s.begin(job) })
	if err == nil && h.check != nil {
		var records admin.Backups
		if records, err = send(h, readRecords); err == nil {
			err = h.check(records)
		}
	}
	if err == nil {
		h.attempt = attempt
	}
	return err
}

func readRecords(s *session) (admin.Backups, error) { return admin.BackupsOf(s.parameters()), nil }

func (h host) Now() time.Time                  { return time.UnixMilli(h.Wall()) }
func (h host) Random() uint64                  { return h.rng.Uint64() }
func (h host) Lasting() Host                   { return host{h.connection, new(bool)} }
func (h host) Logf(format string, args ...any) { h.logf(h.name+": "+format, args...) }
func (host) Show(string)                       {}
func (host) Describe(t time.Time) string       { return fmt.Sprint(t.Unix()) }
func (host) MayPass(err error) bool            { return target.MayPass(err) }
func (host) Forbids(err error) bool            { return target.IsForbidden(err) || errors.Is(err, errOvertaken) }

func (h host) Sleep(d time.Duration) error {
	over := h.after(d)
	h.wait(func() bool { return over() || *h.cancelled })
	if *h.cancelled {
		return client.ErrInterrupted
	}
	return nil
}

func (h host) Beside(fn func(Host)) (stop func()) {
	other := h.another()
	other.cancelled = new(bool)
	t := h.spawn(h.program, func() { fn(other) })
	return func() {
		*other.cancelled = true
		h.wait(func() bool { return t.over })
	}
}

func (h host) Roles() (lowest, highest role.Role, err error) {
	r, err := repeat(h, func(s *session) (roles, error) { return s.raise(0, false) })
	return r.lowest, r.highest, err
}

func (h host) Raise(to role.Role) (lowest, highest role.Role, err error) {
	h.ambush(to)
	r, err := repeat(h, func(s *session) (roles, error) { return s.raise(to, true) })
	return r.lowest, r.highest, err
}

// ambush lets a change of the role reach only some tablets: one of them loses its leader, and soon the program's node fails.
func (h host) ambush(to role.Role) {
	if !h.restless || to <= h.highest || h.rng.IntN(4) == 0 {
		return
	}
	h.fail(h.Leader(h.anyTablet()), nodeFaults[1+h.rng.IntN(2)])
	h.spawn(nil, func() {
		h.wait(h.after(h.upTo(100 * time.Millisecond)))
		h.fail(h.nodes[h.node], h.anyFault())
		if h.rng.IntN(2) == 0 {
			h.kill()
		}
	})
}

func (h host) Records() (admin.Backups, error) {
	records, err := repeat(h, readRecords)
	if n := h.nodes[h.node]; h.mend != nil && n.Running() && n.Core().StatusInfo().Tablets.Unavailable > 0 {
		h.next()
	}
	return records, err
}

func (h host) Record(parameter string, value any) (err error) {
	var text []byte
	if value != nil {
		if text, err = json.Marshal(value); err != nil {
			return err
		}
	}
	h.reach(parameter)
	_, err = repeat(h, func(s *session) (bool, error) { return true, s.record(parameter, string(text)) })
	return err
}

func (h host) Begin(job string, check func(admin.Backups) error) error {
	h.job, h.check, h.attempt = job, check, 0
	_, err := repeat(h, func(*session) (bool, error) { return true, nil })
	return err
}

func (h host) CountKeys() (int64, error) {
	return repeat(h, func(s *session) (n int64, err error) {
		err = s.execute(func(c *fanout.Client) (err error) {
			n, err = allkeys.Size(c, new(allkeys.Recent))
			return err
		})
		return n, err
	})
}

// reach calls the test's hook before a step. The program may stall there.
func (p *program) reach(step string) {
	if p.before != nil {
		p.before(step)
		p.wait(p.after(0))
	}
}
