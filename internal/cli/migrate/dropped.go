package migrate

import (
	"errors"
	"fmt"
	"io"

	"github.com/quorddb/quord/internal/cli/keycopy"
)

// dropped names the keys that are copied without a property, at once and once.
type dropped struct {
	keycopy.Properties
	log   io.Writer
	named map[droppedProperty]bool
	// eternal is set if members have lost their expiries. Only that is a failure, because it changes what programs read.
	eternal bool
}

type droppedProperty struct {
	changedKey
	keycopy.Property
}

func newDropped(log io.Writer) *dropped {
	d := &dropped{log: log, named: map[droppedProperty]bool{}}
	d.Dropped = d.name
	d.Hidden = func(p keycopy.Property, refusal error) {
		fmt.Fprintf(log, "any key may be copied without %s, because the source does not tell: %v\n", p, refusal)
	}
	return d
}

func (d *dropped) name(database int, name string, p keycopy.Property) {
	k := droppedProperty{changedKey{database, name}, p}
	firstFailure := p == keycopy.MemberExpiries && !d.eternal
	if !firstFailure && (d.named[k] || len(d.named) > maxRefusals) {
		return
	}
	d.named[k], d.eternal = true, d.eternal || firstFailure
	fmt.Fprintf(d.log, "the key %.*q in database %d is copied without %s\n", maxShownName, name, database, p)
	if len(d.named) == maxRefusals+1 {
		fmt.Fprintln(d.log, "further keys that lose a property are not named")
	}
}

// failure returns an error if members have lost their expiries.
func (d *dropped) failure() error {
	if !d.eternal {
		return nil
	}
	return errors.New("the sets that are named above have members that will never expire, because Quord has no expiries of members")
}
