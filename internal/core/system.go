package core

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/storage/kv"
)

// systemCommand changes the registry. Its argument is an encoded registry.Command.
const systemCommand = "_SYSTEM"

// registryMachine is the state machine of the system group. Its state is the registry, and a read returns it encoded.
type registryMachine struct {
	core    *Core
	current *registry.Registry
}

// SystemMachine returns a state machine of the system group for recovery.Recover. It belongs to no node, and only tells where the
// state is stored.
func SystemMachine() statemachine.Machine { return &registryMachine{} }

// Apply implements statemachine.Machine.
func (s *registryMachine) Apply(m *statemachine.ApplyContext, commands []request.Command) [][]byte {
	replies := make([][]byte, len(commands))
	next := s.current.Clone()
	for i, c := range commands {
		var res registry.Result
		if len(c.Args) != 2 {
			res.Refusal = &registry.Error{Kind: registry.ErrInvalid, Text: "a command of the system group has one argument"}
		} else if cmd, err := registry.DecodeCommand(c.Args[1]); err != nil {
			res.Refusal = &registry.Error{Kind: registry.ErrInvalid, Text: err.Error()}
			if next.Settings().Has(format.TabletFormats) { // a newer leader has understood it
				m.Stop(format.Unknown(fmt.Sprintf("a change of the registry (%v)", err)))
			}
		} else {
			res = next.Apply(cmd, m.Time)
		}
		replies[i], _ = json.Marshal(res) // cannot fail: Result consists of plain structs
	}
	if err := format.Number(next.Settings().Format).Check(); err != nil {
		m.Stop(err)
		return replies
	}
	if next.Revision() != s.current.Revision() {
		s.current = next
		m.Tx.Set(registry.GroupKey, kv.Seal(registry.GroupKey, next.Encode()))
		s.core.members.Adopt(next)
	}
	return replies
}

// FindCorruption implements statemachine.Machine. Commands read only the registry in memory, so they meet no damage.
func (s *registryMachine) FindCorruption(kv.Reader, statemachine.DatabaseOrder, []request.Command) error {
	return nil
}

// Expire implements statemachine.Machine. Nothing in a registry expires.
func (s *registryMachine) Expire(*statemachine.ApplyContext, statemachine.KeyList) int { return 0 }

// Read implements statemachine.Machine.
func (s *registryMachine) Read(_ *statemachine.ReadContext, commands []request.Command, replies [][]byte) (out [][]byte, expired statemachine.KeyList) {
	for range commands {
		replies = append(replies, s.current.Encode())
	}
	return replies, nil
}

// FindExpired implements statemachine.Machine.
func (s *registryMachine) FindExpired(_ *statemachine.ReadContext, next *statemachine.ExpirySchedule, _ int) (keys statemachine.KeyList, err error) {
	next.Clear()
	return nil, nil
}

// Ranges implements statemachine.Machine.
func (s *registryMachine) Ranges() [][2][]byte {
	return [][2][]byte{{registry.GroupKey, append(slices.Clone(registry.GroupKey), 0)}}
}

// Reload implements statemachine.Machine.
func (s *registryMachine) Reload(r kv.Reader) error {
	reg, err := registry.Read(r, registry.GroupKey)
	if err != nil {
		return err
	}
	if reg == nil {
		reg = &registry.Registry{}
	}
	s.current = reg
	s.core.members.Adopt(reg)
	return nil
}

// systemCall waits for a change of the registry.
type systemCall struct {
	core *Core
	done func(error)
}

// Ended implements request.Owner.
func (s *systemCall) Ended(r *request.Request) {
	if r.Failure != nil {
		s.done(r.Failure)
		return
	}
	var res registry.Result
	if err := json.Unmarshal(r.Replies[0], &res); err != nil {
		s.done(fmt.Errorf("the system group's answer: %w", err))
		return
	}
	leader, _ := s.core.router.Leader(System)
	s.core.members.FetchChanged(leader, res.Revision)
	s.done(res.Err())
}

// Change proposes a change of the registry to the system group. It calls done once, either at once or from a later call
// of this Core.
func (c *Core) Change(cmd registry.Command, done func(error)) {
	b, err := cmd.Encode()
	if err != nil {
		done(err)
		return
	}
	c.submit(&request.Request{
		Tablet: System, Write: true, Commands: []request.Command{request.NewCommand([]byte(systemCommand), b)}, Owner: &systemCall{c, done},
	})
}

// expireJoinToken removes a join token that has expired, if this node leads the system group. So no other clock decides
// when a token ends.
func (c *Core) expireJoinToken() {
	g := c.system.group
	if c.expiringToken || g == nil || !g.Serving() {
		return
	}
	for _, t := range c.members.Registry().JoinTokens() {
		if t.Expired(g.Time(c.now.Mono)) {
			c.expiringToken = true
			c.Change(registry.Command{RemoveJoinToken: &registry.RemoveJoinToken{Key: t.Key}}, func(error) { c.expiringToken = false })
			return
		}
	}
}

// createCluster writes the cluster for which all listed nodes have voted.
func (c *Core) createCluster() {
	w, err := c.cfg.NewCluster(c.cfg.Bootstrap.Init(), c.now.Wall)
	if err != nil {
		c.fail(err)
		return
	}
	c.turn.add(w)
	c.turn.sync = true
	c.turn.onPersisted = append(c.turn.onPersisted, func() {
		c.members.Created()
		c.handleMembership()
	})
}

// NewCluster returns the Write that creates a cluster whose only member is the node of this configuration: the registry
// and the first replica of every group. It may be applied only once in the life of a cluster.
func (cfg *Config) NewCluster(init registry.Init, wall int64) (*kv.Write, error) {
	reg, err := cfg.NewRegistry(init, wall)
	if err != nil {
		return nil, err
	}
	w := &kv.Write{State: []kv.Op{registry.Stored(registry.GroupKey, reg.Encode()), registry.Stored(registry.CopyKey, reg.Encode())}}
	birth := func(t uint32, slots slot.Range) {
		b := tablet.Bootstrap(t, slots, ident.NodeOf(cfg.Key), wall, format.Number(reg.Settings().Format))
		w.Log, w.State = append(w.Log, b.Log...), append(w.State, b.State...)
	}
	birth(System, slot.Range{})
	for t := range reg.Slots().Tablets() {
		birth(t, reg.Slots().Range(t))
	}
	return w, nil
}
