package main

import (
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/quorddb/quord/internal/cli/moment"
)

// useLocalZone makes the process show times in the zone in which it reads them. No other goroutine may use the time yet.
func useLocalZone() {
	time.Local, _ = moment.Local(os.LookupEnv) // parseTime reports the error where it matters
}

// parseTime parses a time that the user has typed. It does not silently take UTC for a local zone that it does not know.
func (a *app) parseTime(text string, now time.Time) (time.Time, error) {
	zone, unknown := moment.Local(os.LookupEnv)
	t, err := moment.Parse(text, now.In(zone))
	switch {
	case err != nil || unknown == nil || !moment.IsLocal(text):
		return t, err
	case errors.Is(unknown, moment.ErrNoZone):
		fmt.Fprintf(a.err, "quord: warning: %v, so %q is taken as UTC; a zone may follow the time, as in \"14:02 Europe/Berlin\"\n", unknown, text)
		return t, nil
	}
	return t, fmt.Errorf("%w: want a name such as Europe/Berlin there, or a zone after the time", unknown)
}
