package workload

import (
	"strings"
	"testing"
)

func TestQueuesNoticeLostAndDoubledJobs(t *testing.T) {
	for _, c := range []struct {
		jobs        []job
		unknownPops int
		rest        []string
		want        string
	}{
		{jobs: []job{{Done, 1}, {Done, 0}, {Unknown, 0}, {Unknown, 1}, {NotApplied, 0}}, rest: []string{"1"}},
		{jobs: []job{{Done, 0}}, unknownPops: 1},
		{jobs: []job{{Done, 0}, {Done, 0}}, unknownPops: 1, want: "2 acknowledged jobs are lost"},
		{jobs: []job{{Unknown, 1}}, rest: []string{"0"}, want: "2 times"},
		{jobs: []job{{NotApplied, 1}}, want: "refused"},
		{rest: []string{"0"}, want: "nobody has pushed"},
	} {
		err := (&Queues{jobs: c.jobs, unknownPops: c.unknownPops}).check(c.rest)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
