package moment

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"
)

// namesake matches a rule of POSIX such as UTC-8, with which `date` prints the local time as UTC.
var namesake = regexp.MustCompile(`(?i)^(utc|gmt)[+-]?0*[1-9]`)

// ParseLocal is like Parse for a time now in time.Local. That zone silently becomes UTC if it cannot be loaded, and ParseLocal then
// refuses a time of day without a zone. variable is like os.LookupEnv.
func ParseLocal(text string, now time.Time, variable func(name string) (value string, set bool)) (time.Time, error) {
	t, err := Parse(text, now)
	tz, set := variable("TZ")
	tz = strings.TrimPrefix(tz, ":")
	loaded := now.Location().String() != "UTC" || set && (tz == "" || tz == "UTC")
	m := dayAndTime.FindStringSubmatch(normalized(text))
	if err != nil || loaded || m == nil {
		return t, err
	}
	switch zone, local := m[7], namesake.FindStringSubmatch(tz); {
	case local != nil && strings.EqualFold(zone, local[1]):
		return time.Time{}, fmt.Errorf("the variable TZ calls the local zone %s too: want an offset such as +00:00", local[1])
	case zone != "":
		return t, nil
	case set:
		return time.Time{}, fmt.Errorf("the variable TZ has the unknown zone %.100q: want a name such as Europe/Berlin there, or a zone after the time", tz)
	}
	return time.Time{}, errors.New(`this machine has no time zone: want one after the time, as in "14:02 UTC", or in the variable TZ`)
}
