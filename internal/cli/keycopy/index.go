package keycopy

import (
	"context"
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/redis/search/catalog"
)

// Indexes describes the search indexes of a server.
type Indexes struct {
	// Defined is nil unless the server is Quord. Others do not keep the words of a definition.
	Defined *catalog.Catalog
	// Names has the names of all indexes.
	Names []string
	// Unlisted is the error reply of a server that does not name them.
	Unlisted error
}

// ReadIndexes returns the indexes of a server.
func ReadIndexes(ctx context.Context, ask Ask) (x Indexes, err error) {
	replies, err := ask(ctx, [][]any{{"QUORD.INDEXES"}, {"FT._LIST"}})
	if err != nil {
		return x, err
	}
	if refusal, _ := replies[0].(error); isRefusal(refusal) && !strings.HasPrefix(refusal.Error(), beyondLimit) {
		x.Names, x.Unlisted = texts(replies[1])
		return x, nil
	}
	if x.Defined, err = ParseIndexes(replies[0]); err != nil {
		return x, err
	}
	x.Names = x.Defined.Names()
	return x, nil
}

// LacksSearch reports whether the server does not know the commands FT.*.
func (x Indexes) LacksSearch() bool {
	return x.Unlisted != nil && strings.HasPrefix(strings.ToLower(x.Unlisted.Error()), "err unknown command")
}

// NeedsFormat reports whether the server is Quord in a format without indexes.
func (x Indexes) NeedsFormat() bool {
	return isRefusal(x.Unlisted) && strings.Contains(x.Unlisted.Error(), " needs format ")
}

// ParseIndexes returns the definitions in the reply to QUORD.INDEXES.
func ParseIndexes(reply any) (c *catalog.Catalog, err error) {
	all, err := list(reply)
	commands := make([][]string, len(all))
	for i := 0; i < len(all) && err == nil; i++ {
		commands[i], err = texts(all[i])
	}
	if err == nil {
		c, err = catalog.Empty.After(commands)
	}
	if err != nil {
		return nil, fmt.Errorf("answer to QUORD.INDEXES: %w", err)
	}
	return c, nil
}

// Command returns the words of a command as Ask takes them.
func Command(words []string) []any {
	command := make([]any, len(words))
	for i, word := range words {
		command[i] = word
	}
	return command
}
