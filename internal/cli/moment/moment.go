// Package moment parses a point in the past as people type it.
//
//	14:02   14:02:59.5   2:02 pm         the latest such time that is not in the future
//	yesterday 14:02   today 14:02
//	2027-01-05 14:02   2027-01-05T14:02:59Z   2027/01/05 14:02   5 Jan 2027 14:02   Jan 5, 2027 14:02
//	10 minutes ago   1h30m ago   an hour ago   now
//	1799157779   1799157779000           seconds or milliseconds since 1970
//
// A time of day may have a zone after it: Z, UTC, +01:00, +0100, UTC+1, Europe/Berlin, or an abbreviation of the local zone.
//
// A wrong guess would restore wrong data. So the package refuses what has two meanings: 01/05/2027, a date without a time, other
// abbreviations of zones, and a time that a change of the clocks repeats or skips. Libraries for natural dates guess in these cases.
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
	unixTime = regexp.MustCompile(`^@?(\d{10}(?:\.\d{1,9})?|\d{13})$`)
	// dayAndTime has the day, hour, minute, second, fraction, half of the day, and zone.
	dayAndTime = regexp.MustCompile(`(?i)^(?:(.*?)(?:,? at |,? |T|_))??(\d{1,2}):(\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)? ?(?:([ap])\.?m\b\.?)? ?([a-z+-].*)?$`)
	offset     = regexp.MustCompile(`(?i)^(?:utc|gmt)?([+-])(\d\d?)(?::?([0-5]\d))?(?: (?-i:[A-Z]{3,5}))?$`)
	word       = regexp.MustCompile(`[a-z]+`)
)

var dayLayouts = []string{"2006-1-2", "2006/1/2", "2 Jan 2006", "2 January 2006", "Jan 2 2006", "January 2 2006"}

// units translates words for package duration.
var units = map[string]string{
	"a": "1", "an": "1", "one": "1", "and": "", "ms": "ms", "millisecond": "ms", "s": "s", "sec": "s", "second": "s", "m": "m", "min": "m",
	"minute": "m", "h": "h", "hr": "h", "hour": "h", "d": "d", "day": "d", "w": "w", "week": "w",
}

// Parse returns the moment that a text means at the time now. The zone of now is the local one.
func Parse(text string, now time.Time) (time.Time, error) {
	text = strings.Trim(strings.Join(strings.Fields(text), " "), `"'`)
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
	zone, err := parseZone(m[7], now)
	if err != nil {
		return time.Time{}, err
	}
	now = now.In(zone)
	clock := time.Duration(hour*3600+minute*60+second)*time.Second + time.Duration(nanoseconds(m[5]))
	name := strings.ToLower(m[1])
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
	return inZone(day.Add(clock), zone)
}

// dayOf returns the date of a time as midnight in UTC.
func dayOf(t time.Time) time.Time {
	return time.Date(t.Year(), t.Month(), t.Day(), 0, 0, 0, 0, time.UTC)
}

// parseDay returns a date as midnight in UTC.
func parseDay(text string, now time.Time) (time.Time, error) {
	switch text {
	case "today":
		return dayOf(now), nil
	case "yesterday":
		return dayOf(now).AddDate(0, 0, -1), nil
	}
	for _, layout := range dayLayouts {
		if day, err := time.Parse(layout, strings.ReplaceAll(text, ",", "")); err == nil {
			return day, nil
		}
	}
	return time.Time{}, errors.New(`want a date such as 2027-01-05, "5 Jan 2027" or yesterday`)
}

func parseZone(name string, now time.Time) (*time.Location, error) {
	switch strings.ToLower(name) {
	case "":
		return now.Location(), nil
	case "z", "utc", "gmt":
		return time.UTC, nil
	}
	if m := offset.FindStringSubmatch(name); m != nil && number(m[2]) <= 14 {
		return time.FixedZone("", int(number(m[1]+"1")*(number(m[2])*3600+number(m[3])*60))), nil
	}
	for _, months := range []int{0, -4, -8} { // summer and winter
		if local, ahead := now.AddDate(0, months, 0).Zone(); strings.EqualFold(name, local) {
			return time.FixedZone(local, ahead), nil
		}
	}
	if strings.Contains(name, "/") {
		if zone, err := time.LoadLocation(name); err == nil {
			return zone, nil
		}
	}
	return nil, fmt.Errorf("the zone %q is unknown, or has several meanings: want UTC, an offset such as +01:00, or a name such as Europe/Berlin", name)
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
