package moment

import (
	"strings"
	"testing"
	"time"
)

// now is 15:30 in Berlin, in winter.
func now(t testing.TB) time.Time {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	return time.Date(2027, 1, 5, 15, 30, 0, 0, berlin)
}

var meanings = map[string][]string{
	"2027-01-05T13:02:00Z": {
		"14:02", " 14:02\r\n", `"14:02"`, "14:02:00", "2:02 pm", "2:02PM", "2:02\u202fp.m.", "Today 14:02", "today at 14:02", "14:02 CET", "13:02Z", "13:02 utc",
		"13:02 GMT", "14:02+01:00", "14:02 +0100", "14:02 UTC+1", "18:32 +05:30", "8:02 -5", "8:02 am America/New_York", "2027-01-05 14:02",
		"2027-01-05T14:02", "2027-01-05t13:02:00z", "2027/1/5 14:02", "5 Jan 2027 14:02", "January 5, 2027, 2:02 PM", "2027-01-05 14:02:00 +0100 CET",
		"13:22 +00:20", "3:52 -9:10", "2027-01-05T00:02:00-13:00", "2027-01-06 03:32 +14:30",
		"1799154120", "@1799154120", "1799154120000", "88 minutes ago", "1h28m ago", "1 hour and 28 mins ago", "an hour 28 min AGO", "5280 seconds ago",
		"Tue Jan  5 14:02:00 CET 2027", "Tue Jan  5 01:02:00 PM UTC 2027", "Tue  5 Jan 13:02:00 GMT 2027", "Tue 05 Jan 2027 02:02:00 PM CET",
		"Tue Jan  5 10:02:00 -03 2027", "Tue, 05 Jan 2027 13:02:00 +0000", "Tue Jan 5 15:02:00 2027 +0200", "Tue Jan  5 14:02:00 2027",
		"Jan 05 14:02:00", "Jan  5 14:02:00.000000", "Tue 2027-01-05 14:02:00 CET", "[05/Jan/2027:13:02:00 +0000]", "[05-Jan-2027 13:02:00 UTC]",
		"Tue Jan 05 2027 22:02:00 GMT+0900 (Japan Standard Time)", "2027-01-05T22:02+09:00[Asia/Tokyo]", "2027-01-05 16:02:00 +0300 +03",
		"20270105T130200.000Z", "Tuesday, January 5, 2027 at 2:02 PM", "1799154120000000", "1799154120000000000", "-88min", "now-1h28m",
	},
	"2027-01-05T13:02:59.25Z": {"14:02:59.25", "14:02:59,250", "1799154179.25", "1799154179250", "2027-01-05 13:02:59.250 UTC"},
	"2027-01-04T14:31:00Z":    {"15:31", "yesterday 15:31", "14:31 UTC", "23h59m ago"},
	"2027-01-04T23:02:00Z":    {"12:02 am", "0:02"},
	"2027-01-05T11:02:00Z":    {"12:02 pm"},
	"2027-01-05T14:30:00Z":    {"now", "15:30", "0s ago"},
	"2026-12-29T14:30:00Z":    {"a week ago", "7 days ago"},
	"2026-10-25T00:30:00Z":    {"2026-10-25 02:30 +02:00", "2026-10-25 02:30 CEST"},
	"2026-10-25T01:30:00Z":    {"Sun Oct 25 02:30:00 CET 2026"},
	"2026-12-30T05:22:45Z":    {"Dec 30 06:22:45", "Wed 30 Dec 06:22:45", "Dec 30 10:52:45 +05:30", "Dec 30 05:22:45 UTC"},
	"2027-01-05T15:00:00Z":    {"Jan 05 16:00:00"},
	"2026-10-25T02:00:00Z":    {"2026-10-25 03:00"},
}

// A restore goes back to the moment that the user has meant.
func TestParse(t *testing.T) {
	for want, texts := range meanings {
		for _, text := range texts {
			if got, err := Parse(text, now(t)); err != nil || got.UTC().Format(time.RFC3339Nano) != want {
				t.Errorf("%q is %v, %v; want %s", text, got.UTC(), err, want)
			}
		}
	}
}

// A text with two meanings, or none, restores nothing.
func TestNoGuess(t *testing.T) {
	for want, texts := range map[string][]string{
		"want a time such as": {"", "1402", "14", "10 minutes", "in 10 minutes", "noon", "114:02", "14:2", "179915412", "14.02", "now-1M"},
		"a time of day too":   {"2027-01-05", "yesterday"},
		"want a date":         {"01/05/2027 14:02", "05.01.2027 14:02", "2027-02-30 14:02", "monday 14:02"},
		"no such time":        {"24:00", "14:60", "14:02:60", "14:02 pm", "0:02 am"},
		"the zone":            {"14:02 IST", "14:02 EST", "14:02 +15", "14:02 Mars/Olympus", "14:02 yesterday", "14:02 +01:00 yesterday", "2:02 UTC+1 pm"},
		"want seconds":        {"10 ago", "2 months ago", "-5m ago", "1 0 minutes ago", "999999 weeks ago", "half an hour ago", "5 as ago"},
		"add +02:00 for the":  {"2026-10-25 02:30"},
		"clocks showed CE":    {"2026-07-01 14:02 CET", "14:02 CEST"},
		"in that zone":        {"yesterday 14:02 Pacific/Auckland", "today 1:00 +11"},
		"a span of time":      {"14:02-14:05", "9:00-9:10", "2027-01-05 13:00-14:00"},
		"is a Tuesday":        {"Mon Jan 5 14:02:00 CET 2027"},
		"is unknown":          {"Tue Jan  5 14:02:00 IST 2027"},
		"skipped":             {"2026-03-29 02:30"},
	} {
		for _, text := range texts {
			if got, err := Parse(text, now(t)); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%q is %v, %v; want %q", text, got, err, want)
			}
		}
	}
}

// In the hour that autumn repeats, a time of its first pass does not become yesterday's.
func TestTheRepeatedHour(t *testing.T) {
	secondPass := time.Date(2026, 10, 25, 1, 10, 0, 0, time.UTC).In(now(t).Location())
	if got, err := Parse("02:50", secondPass); err == nil || !strings.Contains(err.Error(), "twice") {
		t.Errorf("got %v, %v", got, err)
	}
}

// The moment that a command says it has understood can be given to the next one.
func FuzzParse(f *testing.F) {
	for _, texts := range meanings {
		for _, text := range texts {
			f.Add(text)
		}
	}
	now := now(f)
	f.Fuzz(func(t *testing.T, text string) {
		at, err := Parse(text, now)
		if err != nil || at.Year() < 1980 { // earlier offsets have seconds
			return
		}
		if again, err := Parse(Format(at), now); err != nil || again.UnixMilli() != at.UnixMilli() {
			t.Errorf("%q is %s, which is %v, %v", text, Format(at), again, err)
		}
	})
}

// A local zone that could not be loaded must not pass for UTC: a restore would be hours off.
func TestAZoneThatWasNotLoaded(t *testing.T) {
	const unset = "unset"
	for _, c := range []struct{ tz, text, refusal string }{
		{unset, "14:02", "no time zone"},
		{unset, "2026-01-05 14:02", "no time zone"},
		{"Europe/Berln", "yesterday 14:02", "unknown zone"},
		{"JST-9", "14:02", "unknown zone"},
		{"UTC-8", "Mon Jan  5 14:02:00 UTC 2026", "want an offset"},
		{"UTC-8", "14:02 +08:00", ""},
		{"UTC0", "14:02 UTC", ""},
		{unset, "14:02 Europe/Berlin", ""},
		{unset, "10 minutes ago", ""},
		{"", "14:02", ""},
		{":UTC", "14:02", ""},
	} {
		got, err := ParseLocal(c.text, now(t).UTC(), func(string) (string, bool) { return strings.TrimPrefix(c.tz, unset), c.tz != unset })
		want, _ := Parse(c.text, now(t).UTC())
		if c.refusal == "" && (err != nil || !got.Equal(want)) || c.refusal != "" && (err == nil || !strings.Contains(err.Error(), c.refusal)) {
			t.Errorf("TZ=%s: %q is %v, %v; want %q", c.tz, c.text, got, err, c.refusal)
		}
	}
}
