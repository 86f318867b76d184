package keycopy

import (
	"context"
	"fmt"
	"strings"
)

// Property is something that a key has in a newer server, and that its copy lacks. Its text continues "is copied without".
type Property string

// The properties.
const (
	MemberExpiries Property = "the expiries of its members"
	Protection     Property = "its protection from eviction"
	ModuleData     Property = "the data that modules have attached to it"
)

// Properties finds the properties of the keys that Readers read from one server. These Readers must not run at the same time.
type Properties struct {
	// Dropped is called for each key with a property, maybe several times.
	Dropped func(database int, name string, p Property)
	// Hidden is called once for a property that the server knows, if the user may not ask for it.
	Hidden func(p Property, refusal error)

	known map[Property]bool // whether the server tells of a property; absent before the first question
}

// ask returns the replies to the commands that ask for a property, or nil if the server does not tell of it. probe is a short one of
// these commands, which can fail for no other reason.
func (p *Properties) ask(ctx context.Context, ask Ask, property Property, probe []any, commands func() [][]any) ([]any, error) {
	if _, asked := p.known[property]; !asked {
		replies, err := ask(ctx, [][]any{probe})
		if err != nil {
			return nil, err
		}
		refusal := problem(replies[0])
		if isUnavailable(refusal) && !isRefusal(refusal) {
			p.Hidden(property, refusal)
		}
		if p.known == nil {
			p.known = map[Property]bool{}
		}
		p.known[property] = !isUnavailable(refusal) || isGone(refusal)
	}
	if !p.known[property] {
		return nil, nil
	}
	return ask(ctx, commands())
}

// isGone reports whether an error means that a key was deleted or has another type by now.
func isGone(err error) bool {
	return isWrongType(err) || strings.HasPrefix(err.Error(), "ERR no such key")
}

// findProtections asks which keys BLESS protects.
func (r *Reader) findProtections(ctx context.Context, keys []found) error {
	if r.Properties == nil || len(keys) == 0 {
		return nil
	}
	question := func(f *found) []any { return []any{"BLESS", "GET", f.key.Name} }
	replies, err := r.Properties.ask(ctx, r.Ask, Protection, question(&keys[0]), func() (commands [][]any) {
		for i := range keys {
			commands = append(commands, question(&keys[i]))
		}
		return commands
	})
	for i, reply := range replies {
		if err := problem(reply); err != nil && !isGone(err) {
			return fmt.Errorf("key %q: answer to BLESS GET: %w", keys[i].key.Name, err)
		}
		if flags, _ := reply.([]any); len(flags) > 0 {
			r.Properties.Dropped(r.Database, keys[i].key.Name, Protection)
		}
	}
	return err
}

// findMemberExpiries asks which sets have members that expire. It leaves out the members that are gone by now. They may have expired,
// and their copies would live for ever.
func (r *Reader) findMemberExpiries(ctx context.Context, sets []*Key) error {
	if r.Properties == nil || len(sets) == 0 {
		return nil
	}
	probe := []any{"SPEXPIRETIME", sets[0].Name, "MEMBERS", 1, "m"}
	replies, err := r.Properties.ask(ctx, r.Ask, MemberExpiries, probe, func() (commands [][]any) {
		for _, k := range sets {
			command := []any{"SPEXPIRETIME", k.Name, "MEMBERS", len(k.Elements)}
			for _, member := range k.Elements {
				command = append(command, member)
			}
			commands = append(commands, command)
		}
		return commands
	})
	for i, reply := range replies {
		k := sets[i]
		if err := problem(reply); err != nil && !isGone(err) {
			return fmt.Errorf("key %q: answer to SPEXPIRETIME: %w", k.Name, err)
		}
		times, _ := reply.([]any)
		left, expires := k.Elements[:0], false
		for m, reply := range times[:min(len(times), len(k.Elements))] {
			if at, _ := reply.(int64); at >= noExpiry {
				left, expires = append(left, k.Elements[m]), expires || at != noExpiry
			}
		}
		if k.Elements = left; expires {
			r.Properties.Dropped(r.Database, k.Name, MemberExpiries)
		}
	}
	return err
}
