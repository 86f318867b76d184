// Package moment parses a point in the past as people type it.
//
//	14:02   14:02:59.5   2:02 pm         the latest such time that is not in the future
//	yesterday 14:02   today 14:02
//	2027-01-05 14:02   2027-01-05T14:02:59Z   2027/01/05 14:02   5 Jan 2027 14:02   Jan 5, 2027 14:02
//	Tue Jan  5 14:02:59 CET 2027   Jan 05 14:02:59      as date, journalctl and other programs print it (forms.go)
//	10 minutes ago   1h30m ago   an hour ago   -10m   now
//	1799157779   1799157779000           seconds since 1970, or their thousandths, millionths or billionths
//
// A time of day may have a zone after it: Z, UTC, +01:00, +0100, UTC+1, Europe/Berlin, or an abbreviation of the local zone.
//
// A wrong guess would restore wrong data. So the package refuses what has two meanings: 01/05/2027, a date without a time, other
// abbreviations of zones, that of the other season, "yesterday" in a zone that has another date than the local one, and a time that a
// change of the clocks repeats or skips. Libraries for natural dates guess in these cases.
//
// Any goroutine may call it.
package moment

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // the image has no files of zones

	"github.com/quorddb/quord/internal/base/duration"
)

const maxText = 100

var errForm = errors.New(`want a time such as 14:02, "yesterday 14:02:59", "2027-01-05 14:02 UTC" or "10 minutes ago"`)

var (
	unixTime = regexp.MustCompile(`^@?(\d{10}(?:\.\d{1,9})?|\d{13}|\d{16}|\d{19})$`)
	// dayAndTime has the day, hour, minute, second, fraction, half of the day, and zone.
	dayAndTime = regexp.MustCompile(`(?i)^(?:(.*?)(?:,? at |,? |T|_))??(\d{1,2}):(\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)? ?(?:([ap])\.?m\b\.?)? ?([a-z+-].*)?$`)
	offset     = regexp.MustCompile(`(?i)^(?:utc|gmt)?([+-])(\d\d?)(?::?([0-5]\d))?(?: (?-i:[A-Z]{3,5}))?$`)
	span       = regexp.MustCompile(`(?:^| )(\d\d?):(\d\d)-(\d\d?):(\d\d)$`)
	word       = regexp.MustCompile(`[a-z]+`)
)

// units translates words for package duration.
var units = map[string]string{
	"a": "1", "an": "1", "one": "1", "and": "", "ms": "ms", "millisecond": "ms", "s": "s", "sec": "s", "second": "s", "m": "m", "min": "m",
	"minute": "m", "h": "h", "hr": "h", "hour": "h", "d": "d", "day": "d", "w": "w", "week": "w",
}

// Parse returns the moment that a text means at the time now. The zone of now is the local one.
func Parse(text string, now time.Time) (time.Time, error) {
	text = normalized(text)
	lower := strings.ToLower(text)
	if len(text) > maxText {
		return time.Time{}, errForm
	}
	if length, ago := strings.CutSuffix(lower, " ago"); ago {
		return before(now, length)
	}
	if m := unixTime.FindStringSubmatch(text); m != nil {
		return time.Unix(number(m[1][:10]), nanoseconds(strings.TrimPrefix(m[1][10:], "."))).In(now.Location()), nil
	}
	if m := dayAndTime.FindStringSubmatch(text); m != nil {
		return onDay(now, m)
	}
	if lower == "now" {
		return now, nil
	}
	if _, err := parseDay(lower, now); err == nil {
		return time.Time{}, fmt.Errorf("want a time of day too, as in %q", text+" 14:02")
	}
	return time.Time{}, errForm
}

// number converts digits that a pattern has matched. It returns 0 for none.
func number(digits string) int64 {
	n, _ := strconv.ParseInt(digits, 10, 64)
	return n
}

func nanoseconds(decimals string) int64 { return number((decimals + "000000000")[:9]) }

func before(now time.Time, length string) (time.Time, error) {
	d, err := duration.Parse(word.ReplaceAllStringFunc(length, func(w string) string {
		if unit, known := units[w]; known {
			return unit
		}
		if unit, known := units[strings.TrimSuffix(w, "s")]; known && len(w) > 2 {
			return unit
		}
		return "?"
	}))
	if err != nil || d < 0 {
		return time.Time{}, errors.New(`want seconds, minutes, hours, days or weeks, as in "10 minutes ago" or "1h30m ago"`)
	}
	return now.Add(-d), nil
}

// onDay returns the moment for a match of dayAndTime.
func onDay(now time.Time, m []string) (time.Time, error) {
	hour, minute, second, half := number(m[2]), number(m[3]), number(m[4]), strings.ToLower(m[6])
	if hour > 23 || minute > 59 || second > 59 || half != "" && (hour < 1 || hour > 12) {
		return time.Time{}, errors.New("there is no such time of day")
	}
	if half != "" {
		hour %= 12
	}
	if half == "p" {
		hour += 12
	}
	if isSpan(m[0]) {
		return time.Time{}, errors.New("that looks like a span of time: want one moment, or a space before the offset")
	}
	zone, abbreviation, err := parseZone(m[7], now)
	if err != nil {
		return time.Time{}, err
	}
	name := strings.ToLower(m[1])
	if _, relative := daysAgo[name]; relative && !dayOf(now).Equal(dayOf(now.In(zone))) {
		return time.Time{}, fmt.Errorf("today is %s here, and %s in that zone: want a date", now.Format(time.DateOnly), now.In(zone).Format(time.DateOnly))
	}
	now = now.In(zone)
	clock := time.Duration(hour*3600+minute*60+second)*time.Second + time.Duration(nanoseconds(m[5]))
	if name == "" {
		name = "today"
		if wall := dayOf(now).Add(clock); isFuture(wall, now) {
			name = "yesterday"
		}
	}
	day, err := parseDay(name, now)
	if err != nil {
		return time.Time{}, err
	}
	if abbreviation != "" {
		return inSeason(day.Add(clock), zone, abbreviation)
	}
	return inZone(day.Add(clock), zone)
}

// isSpan reports whether a text ends like 14:02-14:05: with a later time of day that is the offset of no country.
func isSpan(text string) bool {
	m := span.FindStringSubmatch(text)
	if m == nil {
		return false
	}
	from, to := number(m[1])*60+number(m[2]), number(m[3])*60+number(m[4])
	return to > from && (to > 12*60 || to%30 != 0)
}

// parseZone returns the zone with a name. If the name is an abbreviation of the local zone, it also returns that.
func parseZone(name string, now time.Time) (_ *time.Location, abbreviation string, _ error) {
	switch strings.ToLower(name) {
	case "":
		return now.Location(), "", nil
	case "z", "utc", "gmt":
		return time.UTC, "", nil
	}
	if m := offset.FindStringSubmatch(name); m != nil && number(m[2]) <= 14 {
		return time.FixedZone("", int(number(m[1]+"1")*(number(m[2])*3600+number(m[3])*60))), "", nil
	}
	for _, months := range []int{0, -4, -8} { // summer and winter
		if local, _ := now.AddDate(0, months, 0).Zone(); strings.EqualFold(name, local) {
			return now.Location(), local, nil
		}
	}
	if strings.Contains(name, "/") {
		if zone, err := time.LoadLocation(name); err == nil {
			return zone, "", nil
		}
	}
	return nil, "", fmt.Errorf("the zone %q is unknown, or has several meanings: want UTC, an offset such as +01:00, or a name such as Europe/Berlin", name)
}

// inSeason is like inZone for a time with an abbreviation of the zone. That of the other season has two meanings: many people write
// PST or CET all year.
func inSeason(wall time.Time, zone *time.Location, abbreviation string) (time.Time, error) {
	for _, t := range moments(wall, zone) {
		if name, _ := t.Zone(); name == abbreviation {
			return t, nil
		}
	}
	t, err := inZone(wall, zone)
	if err == nil {
		err = fmt.Errorf("the local clocks showed %s then, not %s: want %[1]s, or an offset", t.Format("MST"), abbreviation)
	}
	return time.Time{}, err
}

// inZone returns the only moment at which the clocks of a zone show what wall shows in UTC.
func inZone(wall time.Time, zone *time.Location) (time.Time, error) {
	switch found := moments(wall, zone); len(found) {
	case 0:
		return time.Time{}, errors.New("the clocks have skipped this time when they were changed")
	case 2:
		return time.Time{}, fmt.Errorf("the clocks have shown this time twice: add %s for the first one, or %s", found[0].Format("-07:00"), found[1].Format("-07:00"))
	default:
		return found[0], nil
	}
}

// isFuture reports whether the clocks of now's zone have not yet shown what wall shows in UTC.
func isFuture(wall, now time.Time) bool {
	if found := moments(wall, now.Location()); len(found) > 0 {
		return found[0].After(now)
	}
	_, ahead := now.Zone()
	return wall.Add(-time.Duration(ahead) * time.Second).After(now)
}

// moments returns the moments at which the clocks of a zone show what wall shows in UTC, the earlier one first.
func moments(wall time.Time, zone *time.Location) (found []time.Time) {
	for _, days := range []int{-1, 1} {
		_, ahead := wall.AddDate(0, 0, days).In(zone).Zone()
		t := wall.Add(-time.Duration(ahead) * time.Second).In(zone)
		if _, then := t.Zone(); then == ahead && (found == nil || !found[0].Equal(t)) {
			found = append(found, t)
		}
	}
	return found
}

// Format returns a text for people, which Parse reads back to the millisecond.
func Format(t time.Time) string {
	if _, ahead := t.Zone(); ahead == 0 {
		return t.Format("2006-01-02 15:04:05.000") + " UTC"
	}
	return t.Format("2006-01-02 15:04:05.000 -07:00")
}
