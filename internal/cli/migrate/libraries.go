package migrate

import (
	"context"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/cli/keycopy"
)

// libraryDatabase is the database under which Migration.copied has the names of libraries.
const libraryDatabase = -1

// copyLibraries copies the libraries that differ, and deletes the copied ones that the source does not have any more.
func (m *Migration) copyLibraries(ctx context.Context) error {
	wanted, complete, err := m.from.libraries(ctx, m.p)
	m.libraries = nil
	for _, l := range wanted {
		m.libraries = append(m.libraries, l.Name)
	}
	if err != nil || !complete && len(wanted) == 0 {
		return err
	}
	return m.storeLibraries(ctx, wanted, complete)
}

// storeLibraries is copyLibraries for some that were read. complete tells that the source has no others.
func (m *Migration) storeLibraries(ctx context.Context, wanted []keycopy.Library, complete bool) error {
	present, err := m.to.libraries(ctx)
	if err != nil {
		return err
	}
	if complete { // first, because a renamed library has the same functions
		if err := m.removeLibraries(ctx, present[0], wanted); err != nil {
			return err
		}
	}
	for _, l := range wanted {
		if err := m.copied.Adopt(ctx, libraryDatabase, []string{l.Name}); err != nil {
			return err
		}
		if allHave(present, l) {
			continue
		}
		if err := m.to.store(ctx, l, m.p); err != nil {
			return err
		}
	}
	return nil
}

// removeLibraries deletes those of the present libraries that were copied and are not wanted any more.
func (m *Migration) removeLibraries(ctx context.Context, present, wanted []keycopy.Library) error {
	gone, err := m.copied.Contains(ctx, libraryDatabase, unwanted(present, wanted))
	if err != nil {
		return err
	}
	for _, name := range gone {
		if err := m.to.writeToMasters(ctx, "FUNCTION", "DELETE", name); err != nil {
			return fmt.Errorf("delete the library %q: %w", name, err)
		}
	}
	return m.copied.Remove(ctx, libraryDatabase, gone)
}

// unwanted returns the names of the present libraries that are not wanted.
func unwanted(present, wanted []keycopy.Library) []string {
	var others []string
	for _, l := range present {
		if !slices.ContainsFunc(wanted, func(w keycopy.Library) bool { return w.Name == l.Name }) {
			others = append(others, l.Name)
		}
	}
	return others
}
