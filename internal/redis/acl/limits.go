package acl

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/base/unicode15"
)

// Limits bound what a user takes of each node. A zero field sets no bound.
type Limits struct {
	// Clients is the number of connections.
	Clients int `json:"clients,omitempty"`
	// Work is the microseconds of work in a second.
	Work int `json:"work,omitempty"`
}

// The bounds of Limits.
const (
	MaxClients = 1_000_000
	// percent is one percent of a core as Limits.Work.
	percent          = 10_000
	minWork, maxWork = percent / 100, 100_000 * percent
)

// ParseWork returns Limits.Work for a share of one core, such as 10% or 0.5%, or for 0.
func ParseWork(text string) (int, error) {
	number, isShare := strings.CutSuffix(text, "%")
	share, err := strconv.ParseFloat(number, 64)
	if err != nil || share != 0 && !(isShare && share*percent >= minWork && share*percent <= maxWork) {
		return 0, unicode15.Errorf("the work %.40q: want a share of one core from %s to %s, or 0 for no limit", text, WorkText(minWork), WorkText(maxWork))
	}
	return int(math.Round(share * percent)), nil
}

// WorkText returns microseconds in a second as a share of one core.
func WorkText(work int) string { return strconv.FormatFloat(float64(work)/percent, 'f', -1, 64) + "%" }

var errLimitWords = errors.New("want MAXCLIENTS with a number, or MAXWORK with a share such as 10%")

// With returns the limits after the words of QUORD.USERS LIMIT: pairs such as "maxclients 100" and "maxwork 10%".
func (l Limits) With(words []string) (_ Limits, err error) {
	if len(words) == 0 || len(words)%2 != 0 {
		return l, errLimitWords
	}
	for ; len(words) > 0 && err == nil; words = words[2:] {
		switch lower(words[0]) {
		case "maxclients":
			l.Clients, err = strconv.Atoi(words[1])
			if err != nil || !l.valid() {
				err = unicode15.Errorf("the connections %.40q: want 1 to %d, or 0 for no limit", words[1], MaxClients)
			}
		case "maxwork":
			l.Work, err = ParseWork(words[1])
		default:
			err = errLimitWords
		}
	}
	return l, err
}

func (l Limits) valid() bool {
	return l.Clients >= 0 && l.Clients <= MaxClients && (l.Work == 0 || l.Work >= minWork && l.Work <= maxWork)
}

// LimitWord begins the line of a file that has the limits of a user. Redis cannot read such a line.
const LimitWord = "limit"

// Line returns the line of a file that gives a user these limits, with its line break.
func (l Limits) Line(name string) string {
	return fmt.Sprintf("%s %s maxclients %d maxwork %s\n", LimitWord, name, l.Clients, WorkText(l.Work))
}
