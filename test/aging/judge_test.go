package aging

import (
	"strings"
	"testing"
)

func TestJudgeFindsGrowth(t *testing.T) {
	for want, change := range map[string]func(s *sample, row int){
		"":       func(s *sample, row int) { s.disk += int64(row%4) << 24 },
		"CPU":    func(s *sample, row int) { s.cpu += 2 * float64(row) },
		"memory": func(s *sample, row int) { s.memory += int64(row) << 24 },
		"disk":   func(s *sample, row int) { s.disk += int64(row) << 24 },
	} {
		samples := make([]sample, rows)
		for row := range samples {
			samples[row] = sample{cpu: 10, memory: 100 << 20, disk: 50 << 20}
			change(&samples[row], row)
		}
		if err := judge(samples); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("growth of %q: %v", want, err)
		}
	}
}
