package migrate

import (
	"context"
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/cli/keycopy"
)

// checkNumbers tells p if the copy of a JSON document has a number with fewer digits than the source. The document is copied all the same.
func (t *Target) checkNumbers(ctx context.Context, k *keycopy.Key, p *Progress) {
	number := k.Rounded
	if long := k.LongNumber(); long != "" && !t.isValkey(ctx) {
		number = long
	}
	if number == "" {
		return
	}
	p.rounded++
	switch {
	case p.rounded <= maxRefusals:
		p.lack(fmt.Errorf("the document %.*q in database %d is copied with numbers that are rounded to 64 bits, such as %.50s",
			maxShownName, k.Name, k.Database, number))
	case p.rounded == maxRefusals+1:
		p.lack(errors.New("further documents have rounded numbers, and are not named"))
	}
}

func (t *Target) isValkey(ctx context.Context) bool {
	masters, err := t.Masters(ctx) // the next command reports an error
	return err == nil && masters[0].Valkey
}
