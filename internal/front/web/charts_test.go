package web

import (
	"context"
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/front/server"
)

var start = time.Unix(100_000, 0)

// answering is a Node whose other nodes give fixed answers.
type answering struct {
	Node
	answers func(span) [][]byte
}

// Ask implements Node.
func (a answering) Ask(_ context.Context, _ string, text []byte, _ time.Duration) (map[string][]byte, error) {
	var q question
	if err := json.Unmarshal(text, &q); err != nil {
		return nil, err
	}
	answers := map[string][]byte{}
	for i, text := range a.answers(*q.Counts) {
		answers[strconv.Itoa(i)] = text
	}
	return answers, nil
}

func TestChartsAddUpAllNodes(t *testing.T) {
	get := server.CommandMetrics{Name: "get", OK: server.Tally{Calls: 995}, Rejected: 10}
	get.OK.Buckets[8] = 995 // up to 1.05 ms
	set := server.CommandMetrics{Name: "set", Failed: server.Tally{Calls: 5}}
	set.Failed.Buckets[12] = 5 // up to 16.8 ms
	pop := server.CommandMetrics{Name: "blpop", OK: server.Tally{Calls: 90}}
	pop.OK.Buckets[20] = 90

	var other history
	ahead := 3 * time.Hour // the clock of the other node
	other.add(start.Add(ahead), counts{})
	other.add(start.Add(ahead+step), countsOf(server.Metrics{ByCommand: []server.CommandMetrics{set, pop}}))
	now := start.Add(2*step + chartLag)
	c := New(Config{Node: answering{answers: func(s span) [][]byte {
		text, _ := json.Marshal(answer{Counts: other.during(now.Add(ahead), s)})
		return [][]byte{text, []byte("-ERR of an older version\r\n"), []byte(`{"counts":[[7]]}`)}
	}}})
	c.history.add(start, counts{})
	c.history.add(start.Add(step), countsOf(server.Metrics{ByCommand: []server.CommandMetrics{get}}))
	c.history.add(start.Add(2*step), counts{}) // CONFIG RESETSTAT
	c.extendCharts(t.Context(), now, 3)
	c.extendCharts(t.Context(), now.Add(step-1), 3)

	samples, next := c.charts.after(0)
	if len(samples) != 2 {
		t.Fatalf("the samples are %+v", samples)
	}
	near := func(a, b float64) bool { return math.Abs(a-b) < 0.01 }
	s := samples[0]
	if s.Time != start.Add(step).Unix() || s.Nodes != 2 || s.Ops != 220 || s.Errors != 3 || !slices.EqualFunc(s.Millis, []float64{0.79, 1.05, 15.1}, near) {
		t.Errorf("the first sample is %+v", s)
	}
	if s := samples[1]; s.Nodes != 1 || s.Ops != 0 || s.Millis != nil {
		t.Errorf("the sample after a reset is %+v", s)
	}
	if more, _ := c.charts.after(next); len(more) > 0 {
		t.Errorf("these come twice: %v", more)
	}
}

// The readings of a node do not coincide with the steps of the charts, and pages come and go.
func TestChartsCountEachCommandOnce(t *testing.T) {
	c := New(Config{Node: answering{answers: func(span) [][]byte { return nil }}})
	var counters counts
	for i := range 200 {
		if 0 < i && i < 190 {
			counters[failedCommands] += uint64(i * i % 7)
		}
		now := start.Add(time.Duration(i)*step + time.Duration(i%3)*100*time.Millisecond)
		c.history.add(now, counters)
		if i%50 > 30 {
			c.extendCharts(t.Context(), now.Add(time.Duration(i%4)*1300*time.Millisecond), 3)
		}
	}
	samples, _ := c.charts.after(0)
	sum := 0.0
	for _, s := range samples {
		sum += s.Errors * step.Seconds()
	}
	if uint64(math.Round(sum)) != counters[failedCommands] {
		t.Errorf("the charts have %v of %d errors", sum, counters[failedCommands])
	}
}

func TestChartsHoldAnHour(t *testing.T) {
	c := New(Config{Node: answering{answers: func(span) [][]byte { return nil }}})
	for i := range 3 * maxSteps {
		now := start.Add(time.Duration(i) * step)
		c.history.add(now, counts{allCommands: uint64(50 * i)})
		if i == 10 || i == 3*maxSteps-1 {
			c.extendCharts(t.Context(), now, 3)
		}
	}
	samples, _ := c.charts.after(0)
	if len(samples) != maxSteps || slices.ContainsFunc(samples, func(s sample) bool { return s.Ops != 10 }) {
		t.Errorf("an hour has %d samples: %v", len(samples), samples)
	}
	if n := len(c.history.readings); n > maxSteps+3 {
		t.Errorf("the history keeps %d readings", n)
	}
}

// With a page that stays open for an hour, each node gets few questions and gives short answers. The charts still miss no step.
func TestALargeClusterIsAskedLessOften(t *testing.T) {
	for _, size := range []struct{ members, questions, steps int }{{3, 721, 720}, {100, 145, 720}, {1000, 28, 72}, {4096, 9, 164}} {
		var asked []span
		c := New(Config{Node: answering{answers: func(s span) [][]byte {
			asked = append(asked, s)
			return nil
		}}})
		for i := range 2 * 3600 {
			now := start.Add(time.Duration(i) * time.Second)
			if i%5 == 0 {
				c.history.add(now, counts{})
			}
			if i >= 3600 {
				c.extendCharts(t.Context(), now, size.members)
			}
		}
		if len(asked) > size.questions || slices.ContainsFunc(asked, func(s span) bool { return s.Steps > size.steps || s.Age > time.Hour }) {
			t.Errorf("%d members got %d questions: %v", size.members, len(asked), asked)
		}
		samples, _ := c.charts.after(0)
		if len(samples) != maxSteps || samples[maxSteps-1].Time-samples[0].Time != 3595 {
			t.Errorf("%d members: the charts have %d samples", size.members, len(samples))
		}
	}
}

func TestAnswerRefusesBadQuestions(t *testing.T) {
	c := New(Config{})
	for _, text := range []string{
		"", "{}", "[1]", `{"later":true}`, `{"counts":{"steps":-1}}`, `{"counts":{"steps":721}}`, `{"counts":{"steps":1,"age_ns":-1}}`,
		`{"counts":{"steps":1,"age_ns":9000000000000000000}}`,
	} {
		if a, err := decodeAnswer(c.Answer([]byte(text))); err == nil {
			t.Errorf("%s has the answer %+v", text, a)
		}
	}
	if a, err := decodeAnswer(c.Answer([]byte(`{"counts":{"steps":720}}`))); err != nil || len(a.Counts) != maxSteps {
		t.Errorf("the question for an hour has %d steps: %v", len(a.Counts), err)
	}
}
