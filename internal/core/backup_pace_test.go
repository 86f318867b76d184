package core_test

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
)

// A backup keeps most of its rate beside a few writes, and leaves the node to clients that send many commands.
func TestABackupYieldsToTheRealLoad(t *testing.T) {
	const step, steps, stepsPerPage = 5 * time.Millisecond, 600, 2
	var held []func()
	holding := false
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 1, Adjust: func(_ *sim.Machine, cfg *core.Config) {
		background := cfg.Background
		cfg.Background = func(work func(time.Duration), done func()) {
			if holding {
				held = append(held, func() { background(work, done) })
			} else {
				background(work, done)
			}
		}
	}}, 3)
	leader, followers := w.nodesOf(0)
	w.must(leader, "SET", "k", "v")
	index := uint64(w.mustCut(leader, 1).Tablets[0].Index)
	// share returns the part of the time in which a node reads pages, while the leader gets a command after every few steps.
	share := func(at *sim.Machine, every int, command ...string) float64 {
		w.run(2 * time.Second)
		reading, asked := 0, false
		holding = true
		for i := 0; i < steps || asked; i++ {
			if i%every == 0 {
				leader.Ask(command...)
			}
			if !asked {
				asked = true
				at.Do(func(c *core.Core) {
					c.Backups().Read(at.Node(), wire.BackupRead{Backup: 1, Index: index}, func(p *wire.BackupPage) {
						if asked = false; p.Problem != "" {
							t.Error(p.Problem)
						}
					})
				})
			}
			underWay := len(held) > 0
			w.run(step)
			if !underWay {
				continue
			}
			if reading++; reading%stepsPerPage == 0 {
				held[0]()
				held = held[1:]
				w.run(time.Microsecond)
			}
		}
		holding = false
		return float64(reading) / steps
	}
	for _, at := range []*sim.Machine{leader, followers[0]} {
		if few, many := share(at, 20, "SET", "k", "v"), share(at, 2, "SET", "k", "v"); few < 0.7 || many > 0.27 {
			t.Errorf("%s reads for %.2f of the time beside 10 SETs a second, and for %.2f beside 100", at.Name(), few, many)
		}
	}
	if many := share(leader, 2, "GET", "k"); many > 0.27 {
		t.Errorf("the leader reads for %.2f of the time beside 100 GETs a second", many)
	}
}
