package redisconf

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/front/server"
)

// defaultPoints are the save points of Redis.
var defaultPoints = []server.SavePoint{{Seconds: 3600, Changes: 1}, {Seconds: 300, Changes: 100}, {Seconds: 60, Changes: 10000}}

// addPoints applies a directive save. As in Redis, the first one replaces the default, later ones add to it, and an empty one removes all.
func (l *loader) addPoints(value string) {
	words := numbersIn(value) // checkForm allows only spaces and quotes besides
	if !l.hasPoints || len(words) == 0 {
		l.SavePoints, l.hasPoints = nil, true
	}
	for ; len(words) >= 2; words = words[2:] {
		// A number that is too large becomes the largest one.
		seconds, _ := strconv.ParseUint(words[0], 10, 64)
		changes, _ := strconv.ParseUint(words[1], 10, 64)
		l.SavePoints = append(l.SavePoints, server.SavePoint{Seconds: seconds, Changes: changes})
	}
}

func numbersIn(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r < '0' || r > '9' })
}

// completePoints sets the points that hold. Users copy the append-only file at night too, so it follows the default ones if there are
// no others.
func (l *loader) completePoints(wanted bool) {
	switch {
	case !wanted:
		l.SavePoints = nil
	case !l.hasPoints, len(l.SavePoints) == 0 && l.Files.AppendOnly:
		l.SavePoints = defaultPoints
	}
}

// shownPoints returns the value for CONFIG GET.
func (l *loader) shownPoints() string {
	var points []string
	for _, p := range l.SavePoints {
		points = append(points, fmt.Sprint(p.Seconds, p.Changes))
	}
	return strings.Join(points, " ")
}

var stopWords = map[server.StopMode]string{server.StopPlain: "default", server.StopSaving: "save", server.StopNotSaving: "nosave"}

// setStopMode applies shutdown-on-sigterm or shutdown-on-sigint. Their other words have no meaning for a node that has no replicas,
// and stops also if its save fails.
func setStopMode(into *server.StopMode, value string) error {
	for word := range strings.FieldsSeq(strings.ToLower(value)) {
		switch {
		case word == "save" && *into != server.StopNotSaving:
			*into = server.StopSaving
		case word == "nosave" && *into != server.StopSaving:
			*into = server.StopNotSaving
		case !slices.Contains([]string{"default", "now", "force", "safe", "failover"}, word):
			return errors.New("want default, or either save or nosave, with or without now and force")
		}
	}
	return nil
}
