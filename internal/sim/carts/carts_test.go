package carts

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// play executes operations on a plain database, in which a fault may skip or repeat writes. It returns the complaints.
func play(times func(o *Op, now time.Duration) int) (complaints string) {
	h, chance, data := New(time.Second), rand.New(rand.NewPCG(1, 2)), map[string][]string{}
	for now := time.Duration(0); now < 20*time.Second; now += 20 * time.Millisecond {
		o := h.Begin(chance, now)
		k := o.Args[1]
		for range times(o, now) {
			switch o.Args[0] {
			case "INCR", "HINCRBY":
				data[k] = []string{strconv.Itoa(number(strings.Join(data[k], "")) + 1)}
			case "SADD":
				data[k] = append(data[k], o.Args[2])
			case "SREM":
				data[k] = slices.DeleteFunc(data[k], func(m string) bool { return m == o.Args[2] })
			case "SET":
				data[k] = o.Args[2:]
			}
		}
		h.Answered(o, strings.Join(data[k], ""), now)
	}
	for _, audit := range h.Audits() {
		if err := h.Check(audit, data[audit[1]]); err != nil {
			complaints += err.Error() + "\n"
		}
	}
	return complaints
}

func TestCheckFindsEachKindOfFault(t *testing.T) {
	if got := play(func(*Op, time.Duration) int { return 1 }); got != "" {
		t.Errorf("a correct database: %s", got)
	}
	for _, c := range []struct {
		command string
		times   int
		want    string
	}{
		{"INCR", 0, "the counter is"},
		{"HINCRBY", 2, "has answered"},
		{"SADD", 0, "is missing, which was added"},
		{"SREM", 0, "which was removed"},
		{"SET", 0, "stands, and not"},
	} {
		got := play(func(o *Op, now time.Duration) int {
			if o.Args[0] == c.command && now > 2*time.Second && now < keyLife {
				return c.times
			}
			return 1
		})
		if !strings.Contains(got, c.want) {
			t.Errorf("%s %d times: %q, want %q", c.command, c.times, got, c.want)
		}
	}
}
