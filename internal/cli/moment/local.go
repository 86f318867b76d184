package moment

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// ErrNoZone is returned by Local if nobody has chosen a zone, as in most containers.
var ErrNoZone = errors.New("this machine has no time zone")

// Local returns the zone in which `date` shows the time. variable is like os.LookupEnv. With an error, the zone is UTC.
//
// time.Local is not enough. It silently becomes UTC if TZ is misspelt, or is a rule of POSIX such as JST-9.
func Local(variable func(name string) (value string, set bool)) (*time.Location, error) {
	name, set := variable("TZ")
	if !set {
		if zone, err := zoneInFile("/etc/localtime"); err == nil {
			return zone, nil
		}
		return time.UTC, ErrNoZone
	}
	name = strings.TrimPrefix(name, ":")
	file := name
	if dir, _ := variable("TZDIR"); !filepath.IsAbs(name) {
		file = filepath.Join(dir, name)
	}
	if filepath.IsAbs(file) {
		if zone, err := zoneInFile(file); err == nil {
			return zone, nil
		}
	}
	if zone, err := time.LoadLocation(name); err == nil && name != "Local" {
		return zone, nil
	}
	if zone, ok := zoneOfRule(name); ok {
		return zone, nil
	}
	return time.UTC, fmt.Errorf("the variable TZ has the unknown zone %.100q", name)
}

func zoneInFile(path string) (*time.Location, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return time.LoadLocationFromTZData(path, data)
}

// zoneOfRule returns the zone of a rule such as CET-1CEST,M3.5.0,M10.5.0/3. Package time reads such a rule only at the end of a zone's
// file (RFC 8536). So the rule gets a file with one nameless offset, which counts if the rule is wrong.
func zoneOfRule(rule string) (_ *time.Location, ok bool) {
	const unused, offsetSize = 15 + 4*4, 6
	block := append([]byte("TZif2"), make([]byte, unused)...)
	block = binary.BigEndian.AppendUint32(block, 1) // offsets
	block = binary.BigEndian.AppendUint32(block, 1) // bytes of their names
	block = append(block, make([]byte, offsetSize+1)...)
	zone, err := time.LoadLocationFromTZData(rule, fmt.Appendf(nil, "%s%s\n%s\n", block, block, rule))
	if err != nil || strings.Contains(strings.Split(rule, ",")[0], "/") { // Europe/Berlin1 would be a rule
		return nil, false
	}
	name, _ := time.Unix(0, 0).In(zone).Zone()
	return zone, name != ""
}

// IsLocal reports whether a text has a time of day without a zone.
func IsLocal(text string) bool {
	m := dayAndTime.FindStringSubmatch(normalized(text))
	return m != nil && m[7] == ""
}
