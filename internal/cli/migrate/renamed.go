package migrate

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/cli/deployment"
	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/cli/selection"
)

// A key gets its new name as soon as the source has listed or announced it. So the comparison, the writer and the set of the copied keys know
// only the names at the target, and a staging name has the slot of its key there. The source is asked through withNewNames.

// withNewNames returns a function that reads the keys of a source by their names at the target. It is not for SCAN.
func withNewNames(ask keycopy.Ask, s selection.Keys) keycopy.Ask {
	if s.IntoPrefix == "" {
		return ask
	}
	return func(ctx context.Context, commands [][]any) ([]any, error) {
		commands = slices.Clone(commands)
		for i, command := range commands {
			at := deployment.KeyIndex(command)
			if at >= len(command) {
				continue
			}
			if name, ok := command[at].(string); ok {
				commands[i] = slices.Clone(command)
				commands[i][at] = s.Original(name)
			}
		}
		return ask(ctx, commands)
	}
}

// renamed is withNewNames for a database of the source.
func (s *Source) renamed(database int) keycopy.Ask { return withNewNames(s.In(database), s.Keys) }

// checkNoCircle returns an error if the source is the target, and the renamed keys may be chosen again. They would get the prefix again and
// again, and fill the cluster.
func (m *Migration) checkNoCircle(ctx context.Context) error {
	only := m.to.Only
	inPlace := selection.Keys{Match: only.Match, Database: only.Database}
	if only.IntoPrefix == "" || !inPlace.Area().Overlaps(only.Area()) {
		return nil
	}
	var ids [2]string
	for i, d := range []*deployment.Deployment{m.from.Deployment, m.to.Deployment} {
		masters, err := d.Masters(ctx)
		if err != nil {
			return err
		}
		info, _ := masters[0].Info(ctx, "replication") // the user may lack the right
		ids[i] = cmp.Or(info["master_replid"], d.Name())
	}
	if ids[0] != ids[1] {
		return nil
	}
	return fmt.Errorf("%s is also the target, so the import would copy its own copies: "+
		"want another database with --into-db, or a --match that the new names do not begin with", m.from.Name())
}

// copiedSuffix returns the end of the name of the set of copied keys. Each place has its own set, because a copy deletes the keys of its set.
func copiedSuffix(s selection.Keys) (suffix string) {
	if s.Into() != s.From() {
		suffix = fmt.Sprintf(":into:%d", s.Into())
	}
	if s.IntoPrefix != "" {
		suffix += ":prefix:" + s.IntoPrefix
	}
	return suffix
}
