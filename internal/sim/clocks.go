package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/replica/tabletime"
)

// clockFaults disturb clocks. A tablet's time follows a majority of its replicas' clocks, so only one wall clock is
// wrong at a time, and none where a tablet may have a single replica.
var clockFaults = []kind{
	{name: "wall", what: "a wall clock jumps by up to a year, and later back", least: 5 * sec, most: 40 * sec, weight: 2, do: func(r *run, f Fault) {
		m := r.victim(f)
		if m == nil || r.clockWrong || min(r.opts.Nodes, r.w.cfg.Replicas) < 3 {
			return
		}
		by := int64(f.Size * f.Size * f.Size * 365 * 24 * 3_600_000)
		if f.Pick>>32%2 == 0 {
			by = -by
		}
		r.begin(f, "the wall clock of %s jumps by %v", m.Name(), time.Duration(by)*ms)
		r.clockWrong = true
		// If a wall clock is behind while another replica is down, a tablet has no majority of clocks. A leader that
		// was down itself then learns the right time only when the other replica returns, and keys that were set
		// meanwhile expire early.
		r.load.clockBehind = by < 0
		m.clocks.wall += by
		r.finally(f.For, func() {
			m.clocks.wall -= by
			// Other nodes use this clock's last report for a while.
			r.finally(15*sec, func() { r.clockWrong, r.load.clockBehind = false, false })
		})
	}},
	{name: "drift", what: "clocks run too fast or too slowly, within the tolerated drift", least: 5 * sec, most: 60 * sec, weight: 1, do: func(r *run, f Fault) {
		if m := r.victim(f); m != nil {
			rate := maxDrift * (2*f.Size - 1)
			r.begin(f, "the clocks of %s run %.2f %% faster", m.Name(), 100*rate)
			m.clocks.set(r.w.now, rate, rate/10)
			r.finally(f.For, func() { m.clocks.set(r.w.now, 0, 0) })
		}
	}},
	{name: "clocks", what: "the wall clocks of one, several or all machines are wrong by a month to ten years, together or each differently, and a process may start meanwhile", named: true, least: sec, most: 60 * sec, weight: 3, do: clocksFault},
	{name: "jump", what: "like clocks, but also by hours, and no process starts meanwhile", named: true, least: sec, most: 60 * sec, weight: 3, do: func(r *run, f Fault) { wrongClocks(r, f, tabletime.StepLimit) }},
	{name: "night", what: "all machines are off for hours to months, and their clocks are right but not yet synchronised afterwards", named: true, least: 5 * sec, most: 20 * sec, weight: 3, do: night},
}

// awaitNight prepares a world for the fault "night". Hours without nodes would take too long, so the clocks begin that far behind, and
// the fault sets them right.
func (r *run) awaitNight() {
	if !slices.Contains(r.opts.Mix.Kinds, "night") {
		return
	}
	chance := r.w.generator("night")
	r.w.behind, r.clockWrong = between(chance, 2*time.Hour, tabletime.DowntimeLimit), true
	if chance.IntN(3) == 0 {
		r.w.behind += tabletime.DowntimeLimit
	}
}

// night cuts the power of all machines. Keys that get a TTL after their start must live for all of it, also when the clocks are confirmed.
func night(r *run, f Fault) {
	off, chance := r.w.behind, r.w.faultChance(f)
	if off == 0 {
		return
	}
	r.begin(f, "all machines are off for %v", off.Round(time.Hour))
	for _, m := range r.w.machines {
		m.clocks.wall += off.Milliseconds()
		m.clocks.lost = true
		r.finally(f.For, func() { m.clocks.lost = false })
		if m.proc != nil {
			m.Cut()
			r.finally(between(chance, 0, sec), func() { r.restart(m) })
		}
	}
	r.w.behind, r.load.clockBehind = 0, false
	r.finally(f.For, func() { r.clockWrong = false })
}

// clocksFault sets clocks wrong that do not count as synchronised, for a shorter time than confirms a step. So no key
// may expire early, even if all clocks agree. A process that has just started would believe a smaller error.
func clocksFault(r *run, f Fault) {
	if !wrongClocks(r, f, tabletime.DowntimeLimit) {
		return
	}
	if m := r.victim(f); m != nil && m.proc != nil && f.Pick>>60&1 == 1 {
		m.Kill()
		r.finally(f.For/4, func() { r.restart(m) })
	}
}

// wrongClocks makes wall clocks wrong by more than a step that needs no confirmation. It reports whether there are any that it could change.
func wrongClocks(r *run, f Fault, step time.Duration) bool {
	if r.clockWrong {
		return false
	}
	r.clockWrong = true
	least := step + time.Hour
	var names []string
	for i, m := range r.w.machines {
		bits := f.Pick >> (i % 16)
		if f.Pick>>62 != 0 && bits&1 == 0 { // in one case of four all clocks are wrong
			continue
		}
		by := least + time.Duration(f.Size*f.Size*f.Size*10*365*24*float64(time.Hour))
		if f.Pick>>61&1 == 1 { // each clock by a different amount
			by = by * time.Duration(1+bits>>16%16) / 8
			by = max(by, least)
			if bits>>32&3 == 0 {
				by = -by
			}
		}
		m.clocks.wall += by.Milliseconds()
		m.clocks.lost = true
		names = append(names, fmt.Sprintf("%s by %v", m.Name(), by.Round(time.Hour)))
		r.finally(f.For, func() {
			m.clocks.wall -= by.Milliseconds()
			m.clocks.lost = false
		})
	}
	r.finally(f.For, func() { r.clockWrong = false })
	if len(names) == 0 {
		return false
	}
	r.begin(f, "wall clocks are wrong: %s", strings.Join(names, ", "))
	return true
}

// maxDrift is the largest deviation of a monotonic clock's rate: two such clocks stay within a lease's margin for
// drift.
const maxDrift = 0.024
