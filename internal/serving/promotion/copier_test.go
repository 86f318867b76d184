package promotion

import (
	"cmp"
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/target"
)

// The archive has a moment for each second. In each second, the source sets half of its keys to the number of that second.
const copiedKeys = 4

func copiedKey(i int64) string            { return fmt.Sprint("copy:", i) }
func valueAt(i int64, at time.Time) int64 { return at.Unix() - (at.Unix()+i)%2 }

func (w *world) archiveEnd() time.Time { return time.Unix(cmp.Or(w.frozenAt, w.Wall())/1000, 0) }

// copier is the Copier of that archive.
type copier struct {
	host
	at      time.Time
	has     [copiedKeys]int64
	stopped bool
}

func (h host) plan(t *Terms) *copier {
	t.Source, t.End = "source", h.archiveEnd()
	return &copier{host: h.another(), at: t.End}
}

func (c *copier) Open(*Terms) (Host, error) { return c.another(), nil }
func (c *copier) Stop()                     { c.stopped = true }
func (c *copier) Finish(*admin.Promotion) Verdict {
	return Verdict{Whole: !c.incomplete, Warnings: c.doubts}
}
func (c *copier) Release() error { return c.unreleased }

func (c *copier) Run(f *Follower) (time.Time, error) {
	err := c.Sleep(c.loads)
	if err == nil {
		err = f.Copy(Moment{At: c.at})
	}
	c.cancelled = new(bool)
	for last := false; err == nil && !last; {
		due, ends := c.after(time.Second), func() bool { return c.stopped || c.interrupted }
		c.wait(func() bool { return due() || ends() })
		last, c.at = ends(), c.archiveEnd()
		if err = f.Copy(Moment{c.at, true}); err != nil && !last && f.MayPass(err) {
			c.Logf("%v", err)
			err = nil
		}
	}
	if err != nil {
		return time.Time{}, err
	}
	return c.at, f.Finish()
}

// once sends a command, and leaves a node that fails.
func once[T any](c *copier, fn func(*session) (T, error)) (T, error) {
	reply, err := send(c.host, fn)
	if target.MayPass(err) {
		c.next()
	}
	return reply, err
}

func (c *copier) Begin(job string) error {
	c.reach("begin")
	attempt, err := once(c, func(s *session) (uint32, error) { return s.begin(job) })
	if err == nil {
		c.attempt = attempt
	}
	return err
}

func (c *copier) Roles() (lowest, highest role.Role, err error) {
	c.reach("check")
	r, err := once(c, func(s *session) (roles, error) { return s.raise(0, false) })
	return r.lowest, r.highest, err
}

func (c *copier) Raise(to role.Role) (lowest, highest role.Role, err error) {
	c.reach("promote")
	c.ambush(to)
	r, err := once(c, func(s *session) (roles, error) { return s.raise(to, true) })
	return r.lowest, r.highest, err
}

func (c *copier) Copy(all bool) (problem string, err error) {
	for i := range int64(copiedKeys) {
		value := valueAt(i, c.at)
		if all {
			c.has[i], err = once(c, func(s *session) (int64, error) { return s.number("GET", copiedKey(i)) })
		}
		if err == nil && c.has[i] != value {
			c.has[i], err = once(c, func(s *session) (int64, error) { return value, s.write(i, value) })
		}
		if err != nil {
			return "", err
		}
	}
	return "", nil
}

// write is a follower's write, with its checks.
func (s *session) write(i, value int64) error {
	promoted := s.highest.IsPromoted()
	old, err := s.number("SET", copiedKey(i), fmt.Sprint(value), "GET")
	switch {
	case err != nil:
	case promoted:
		s.t.Errorf("a follower has written %s after the last copy", copiedKey(i))
	case old > value:
		s.t.Errorf("a follower has set %s back from %d to %d", copiedKey(i), old, value)
	case value*1000 > s.recorded.Latest():
		s.t.Errorf("a follower has written the moment %d, and the record is %+v", value, s.recorded)
	}
	return err
}

// copies returns the values of the copied keys.
func (w *world) copies() (values [copiedKeys]int64) {
	for i := range values {
		values[i] = w.read(copiedKey(int64(i)))
	}
	return values
}

// read returns the value of a key, or 0.
func (w *world) read(key string) (value int64) {
	for err, late := client.ErrClosed, w.after(2*time.Minute); err != nil; {
		if late() {
			w.t.Fatalf("read %s: %v", key, err)
		}
		h := host{&connection{program: &program{world: w}, node: w.rng.IntN(len(w.nodes))}, new(bool)}
		t := w.spawn(nil, func() { value, err = send(h, func(s *session) (int64, error) { return s.number("GET", key) }) })
		w.until(time.Minute, "a reply", func() bool { return t.over })
	}
	return value
}

// checkReports demands that each report of a whole moment is true.
func (w *world) checkReports() {
	for i, value := range w.copies() {
		for _, r := range w.reports {
			if r.Promoted && r.Whole && value != valueAt(int64(i), r.At) {
				w.t.Errorf("a promotion reports the whole moment %d, and key %d has %d", r.At.Unix(), i, value)
			}
		}
	}
}
