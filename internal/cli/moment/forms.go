package moment

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"
)

// rewrites bring the times that programs print into the order day, time of day, zone.
var rewrites = []struct {
	form *regexp.Regexp
	to   string
}{
	// The brackets of a log.
	{regexp.MustCompile(`^\[(.*)\]$`), "$1"},
	// JavaScript, Java and Go name the zone after its offset.
	{regexp.MustCompile(`([+-]\d\d:?\d\d|Z)(?: \([^()]*\)|\[[\w/+-]+\])$`), "$1"},
	{regexp.MustCompile(`( [+-]\d{4}) [+-]\d\d(?:\d\d)?$`), "$1"},
	// date and git print the year after the time of day.
	{regexp.MustCompile(`^([^:]+) (\d\d?:\d\d.*?) (\d{4})( \S+)?$`), "$1 $3 $2$4"},
	// Web servers: 05/Jan/2027:14:02:59.
	{regexp.MustCompile(`^(\d\d)/([A-Za-z]{3})/(\d{4}):`), "$1 $2 $3 "},
	// ISO 8601 without separators.
	{regexp.MustCompile(`^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)`), "$1-$2-$3 $4:$5:$6"},
	// journalctl and Grafana: -10m, now-10m.
	{regexp.MustCompile(`^(?:now ?)?- ?(\d[\d a-z.]*[smhdwnrykce])$`), "$1 ago"},
}

// normalized returns a text without quotes and surplus spaces, after the rewrites.
func normalized(text string) string {
	text = strings.Trim(strings.Join(strings.Fields(text), " "), `"'`)
	for _, r := range rewrites {
		text = r.form.ReplaceAllString(text, r.to)
	}
	return text
}

var dayLayouts = []string{"2006-1-2", "2006/1/2", "2 Jan 2006", "2-Jan-2006", "2 January 2006", "Jan 2 2006", "January 2 2006"}

// daysAgo has the words for a day.
var daysAgo = map[string]int{"today": 0, "yesterday": 1}

// parseDay returns a date in lower case as midnight in UTC. It may begin with its day of the week.
func parseDay(text string, now time.Time) (time.Time, error) {
	if days, ok := daysAgo[text]; ok {
		return dayOf(now).AddDate(0, 0, -days), nil
	}
	text = strings.ReplaceAll(text, ",", "")
	first, rest, _ := strings.Cut(text, " ")
	for weekday := range time.Saturday + 1 {
		if name := strings.ToLower(weekday.String()); first != name && first != name[:3] {
			continue
		}
		day, err := parseDate(rest, now)
		if err == nil && day.Weekday() != weekday {
			err = fmt.Errorf("%s is a %s, not a %s", day.Format(time.DateOnly), day.Weekday(), weekday)
		}
		return day, err
	}
	return parseDate(text, now)
}

// parseDate is like parseDay for a date alone. One without a year is the latest such date up to tomorrow: a clock that is a little
// ahead must not cost a year.
func parseDate(text string, now time.Time) (time.Time, error) {
	tomorrow := dayOf(now).AddDate(0, 0, 1)
	for _, year := range []string{"", fmt.Sprint(" ", tomorrow.Year()), fmt.Sprint(" ", tomorrow.Year()-1)} {
		for _, layout := range dayLayouts {
			if day, err := time.Parse(layout, text+year); err == nil && (year == "" || !day.After(tomorrow)) {
				return day, nil
			}
		}
	}
	return time.Time{}, errors.New(`want a date such as 2027-01-05, "5 Jan 2027" or yesterday`)
}

// dayOf returns the date of a time as midnight in UTC.
func dayOf(t time.Time) time.Time {
	return time.Date(t.Year(), t.Month(), t.Day(), 0, 0, 0, 0, time.UTC)
}
