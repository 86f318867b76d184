package archive

import (
	"fmt"
	"io"
	"time"
)

// remindEvery is the interval at which a lasting failure is logged.
const remindEvery = time.Minute

// trouble logs the failures of work that is tried again and again.
type trouble struct {
	log    io.Writer
	logged time.Time // zero while the work succeeds
}

func (t *trouble) note(err error) {
	if time.Since(t.logged) >= remindEvery {
		t.logged = time.Now()
		fmt.Fprintf(t.log, "quord: %v; trying again\n", err)
	}
}

// end logs a text if the work had failed.
func (t *trouble) end(text string) {
	if !t.logged.IsZero() {
		t.logged = time.Time{}
		fmt.Fprintf(t.log, "quord: %s\n", text)
	}
}
