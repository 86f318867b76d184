package catalog

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/search/schema"
)

// The bounds of a catalog. Every change copies it to all tablets, and so does a split.
const (
	MaxIndexes = 1024
	MaxBytes   = 1 << 20
	maxAlias   = 1024 // bytes of its name
)

// refusal is an error that is the whole text of its reply.
type refusal string

func (r refusal) Error() string { return string(r) }

// Libraries compare these texts with those of Redis, which have no code.
const (
	// ErrNothingToDrop is the error of FT.DROPINDEX for an unknown name.
	ErrNothingToDrop refusal = "Unknown Index name"
	// ErrExists is the error of FT.CREATE for the name of an index or an alias.
	ErrExists refusal = "Index already exists"

	errUnknown     refusal = "Unknown index name"
	errNoTarget    refusal = "Unknown index name (or name is an alias itself)"
	errAliasExists refusal = "Alias already exists"
	errAliasHides  refusal = "Alias conflicts with an existing index name"
	errNoAlias     refusal = "Alias does not exist"
)

// Change returns the catalog after FT.CREATE, FT.ALTER, FT.DROPINDEX without DD, FT.ALIASADD, FT.ALIASUPDATE or FT.ALIASDEL. name is that of
// the command in lower case, and words are its arguments. The error is the whole text of the reply.
func (c *Catalog) Change(name string, words []string) (*Catalog, error) {
	return c.ChangeIn(schema.LatestGrammar, name, words)
}

// ChangeIn is like Change with the grammar of a format.
func (c *Catalog) ChangeIn(f format.Number, name string, words []string) (*Catalog, error) {
	next := Catalog{Indexes: slices.Clone(c.Indexes), Aliases: slices.Clone(c.Aliases)}
	var err error
	switch {
	case name == "ft.create" && len(words) > 1:
		err = next.create(f, words[0], words[1:])
	case name == "ft.alter" && len(words) > 1:
		err = next.alter(f, words[0], words[1:])
	case name == "ft.dropindex" && (len(words) == 1 || len(words) == 2 && words[1] == ""): // redis-py 5 sends "" in place of DD
		err = next.drop(words[0])
	case name == "ft.aliasadd" && len(words) == 2:
		err = next.addAlias(words[0], words[1])
	case name == "ft.aliasupdate" && len(words) == 2:
		_ = next.deleteAlias(words[0]) // it need not exist
		err = next.addAlias(words[0], words[1])
	case name == "ft.aliasdel" && len(words) == 1:
		err = next.deleteAlias(words[0])
	default:
		err = refusal("ERR syntax error")
	}
	if err != nil {
		return nil, err
	}
	if len(next.appendContent(nil)) > MaxBytes {
		return nil, refusal(fmt.Sprintf("ERR the definitions of all indexes and their aliases would take more than %d bytes", MaxBytes))
	}
	return build(c.Version+1, next.Indexes, next.Aliases), nil
}

// Concerned returns the existing indexes that a command of Change would affect. For FT.ALIASLIST it returns the named index.
// It needs only the first two words. If the command's index or alias does not exist, it returns the command's error.
func (c *Catalog) Concerned(name string, words []string) ([]*Definition, error) {
	need := func(d *Definition, otherwise error) ([]*Definition, error) {
		if d == nil {
			return nil, otherwise
		}
		return []*Definition{d}, nil
	}
	switch {
	case name == "ft.alter" && len(words) > 0:
		return need(c.Resolve(words[0]), errUnknown)
	case name == "ft.dropindex" && len(words) > 0:
		return need(c.Resolve(words[0]), ErrNothingToDrop)
	case name == "ft.aliaslist" && len(words) > 0:
		return need(c.Find(words[0]), refusal(fmt.Sprintf("SEARCH_INDEX_NOT_FOUND Index not found: %.64s", words[0])))
	case name == "ft.aliasdel" && len(words) > 0:
		return need(c.aliased(words[0]), errNoAlias)
	case (name == "ft.aliasadd" || name == "ft.aliasupdate") && len(words) > 1:
		concerned, err := need(c.Find(words[1]), errNoTarget)
		if old := c.aliased(words[0]); err == nil && old != nil && name == "ft.aliasupdate" {
			concerned = append(concerned, old)
		}
		return concerned, err
	}
	return nil, nil
}

// aliased returns the index that an alias names, or nil.
func (c *Catalog) aliased(alias string) *Definition {
	if c.alias(alias) < 0 {
		return nil
	}
	return c.Resolve(alias)
}

func (c *Catalog) create(f format.Number, name string, words []string) error {
	switch {
	case c.Resolve(name) != nil:
		return ErrExists
	case len(c.Indexes) >= MaxIndexes:
		return refusal(fmt.Sprintf("ERR a cluster may have %d indexes", MaxIndexes))
	}
	d := define(f, name, words)
	c.Indexes = append(c.Indexes, d)
	_, err := d.Index()
	return err
}

func (c *Catalog) alter(f format.Number, name string, words []string) error {
	old := c.Resolve(name)
	if old == nil {
		return errUnknown
	}
	words, err := schema.Alter(old.Name, old.Words, words)
	if err != nil {
		return err
	}
	d := define(f, old.Name, words)
	c.Indexes[slices.Index(c.Indexes, old)] = d
	_, err = d.Index()
	return err
}

func (c *Catalog) drop(name string) error {
	gone := c.Resolve(name)
	if gone == nil {
		return ErrNothingToDrop
	}
	c.Indexes = slices.DeleteFunc(c.Indexes, func(d *Definition) bool { return d == gone })
	c.Aliases = slices.DeleteFunc(c.Aliases, func(a Alias) bool { return a.Index == gone.Name })
	return nil
}

func (c *Catalog) addAlias(name, index string) error {
	switch {
	case c.Find(index) == nil:
		return errNoTarget
	case c.alias(name) >= 0:
		return errAliasExists
	case c.Find(name) != nil:
		return errAliasHides
	case len(name) > maxAlias:
		return refusal(fmt.Sprintf("ERR the name of an alias may have %d bytes", maxAlias))
	}
	c.Aliases = append(c.Aliases, Alias{name, index})
	return nil
}

func (c *Catalog) deleteAlias(name string) error {
	i := c.alias(name)
	if i < 0 {
		return errNoAlias
	}
	c.Aliases = slices.Delete(c.Aliases, i, i+1)
	return nil
}

// Then returns the content of another catalog as the next version of c.
func (c *Catalog) Then(next *Catalog) *Catalog {
	return build(max(c.Version, next.Version)+1, slices.Clone(next.Indexes), slices.Clone(next.Aliases))
}

// Commands returns the commands that turn c into another catalog. Redis takes them too, so the fields that FT.ALTER has added get
// FT.ALTER again. An index that differs in another way is dropped and created again.
func (c *Catalog) Commands(to *Catalog) (commands [][]string) {
	var drops, definitions [][]string
	stays := map[string]bool{}
	for _, d := range to.Indexes {
		steps := schema.Steps(d.Words)
		done := c.Find(d.Name).stepsAmong(steps)
		if stays[d.Name] = done > 0; done == 0 {
			definitions, done = append(definitions, append([]string{"FT.CREATE", d.Name}, steps[0]...)), 1
		}
		for _, words := range steps[done:] {
			definitions = append(definitions, append([]string{"FT.ALTER", d.Name}, words...))
		}
	}
	for _, d := range c.Indexes {
		if !stays[d.Name] {
			drops = append(drops, []string{"FT.DROPINDEX", d.Name})
		}
	}
	for _, a := range c.Aliases {
		if stays[a.Index] && !to.has(a) {
			commands = append(commands, []string{"FT.ALIASDEL", a.Name})
		}
	}
	commands = slices.Concat(commands, drops, definitions)
	for _, a := range to.Aliases {
		if !stays[a.Index] || !c.has(a) {
			commands = append(commands, []string{"FT.ALIASADD", a.Name, a.Index})
		}
	}
	return commands
}

// Extends reports whether d is the definition old after any number of FT.ALTER.
func (d *Definition) Extends(old *Definition) bool { return old.stepsAmong(schema.Steps(d.Words)) > 0 }

// stepsAmong returns the number of d's steps (see schema.Steps) if they are a prefix of steps, and otherwise 0. d may be nil.
func (d *Definition) stepsAmong(steps [][]string) int {
	if d == nil {
		return 0
	}
	own := schema.Steps(d.Words)
	if !slices.EqualFunc(own, steps[:min(len(own), len(steps))], slices.Equal) {
		return 0
	}
	return len(own)
}

func (c *Catalog) has(a Alias) bool {
	i := c.alias(a.Name)
	return i >= 0 && c.Aliases[i] == a
}

// After returns the catalog after commands, such as those of Commands.
func (c *Catalog) After(commands [][]string) (*Catalog, error) {
	for _, words := range commands {
		if len(words) == 0 {
			return nil, ErrDamaged
		}
		var err error
		if c, err = c.Change(strings.ToLower(words[0]), words[1:]); err != nil {
			return nil, fmt.Errorf("%.64q: %w", words[:min(2, len(words))], err)
		}
	}
	return c, nil
}
