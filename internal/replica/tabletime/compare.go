package tabletime

import (
	"slices"
	"time"
)

// comparison is the result of comparing the clocks of a tablet's replicas at one moment.
type comparison struct {
	reached   int64 // the greatest time that a majority of the replicas' clocks has reached, in microseconds
	fresh     int   // number of fresh samples
	majority  bool  // there are enough fresh samples for a majority; otherwise the other results are not set
	agreed    bool  // a majority of the clocks is within StepLimit of reached
	plausible bool  // they agree, and no running clock gives a reason for doubt
	confirmed bool  // the time may step to reached, however far
}

// Agreed returns the time that a majority of the replicas' clocks shows at mono, in milliseconds. ok is false if
// there are too few samples, or if the clocks disagree.
func Agreed(mono time.Duration, replicas int, samples []Sample) (ms int64, ok bool) {
	v := compare(mono, replicas, samples)
	return v.reached / 1000, v.agreed
}

// Median returns the lower median of the clocks at mono, in milliseconds, or 0 without fresh samples. The number of
// samples may exceed MaxSamples.
func Median(mono time.Duration, samples []Sample) int64 {
	walls := make([]int64, 0, len(samples))
	for i := range samples {
		if us, ok := samples[i].at(mono); ok {
			walls = append(walls, us)
		}
	}
	if len(walls) == 0 {
		return 0
	}
	slices.Sort(walls)
	return walls[(len(walls)-1)/2] / 1000
}

// compare compares the samples. A replica without a fresh sample counts as behind all others.
func compare(mono time.Duration, replicas int, samples []Sample) (v comparison) {
	samples = samples[:min(len(samples), MaxSamples)]
	var walls [MaxSamples]int64
	own := int64(-1)
	for i := range samples {
		us, ok := samples[i].at(mono)
		if !ok {
			continue
		}
		walls[v.fresh] = us
		v.fresh++
		if samples[i].Own {
			own = us
		}
	}
	need := max(replicas, 1)/2 + 1
	if v.fresh < need {
		return v
	}
	slices.Sort(walls[:v.fresh])
	v.majority, v.reached = true, walls[v.fresh-need]
	if own > v.reached && own-v.reached <= MaxTransit.Microseconds() {
		v.reached = own
	}
	v.confirm(mono, need, samples)
	return v
}

// confirm sets agreed, plausible and confirmed. One synchronised clock confirms the time if no synchronised clock disagrees. A
// majority that has run for SteadyFor without a jump confirms it if no synchronised clock disagrees, or if more of them
// agree than disagree. The time is plausible unless a synchronised or steady clock disagrees, or has jumped.
func (v *comparison) confirm(mono time.Duration, need int, samples []Sample) {
	var agree, steady, synced, against int
	doubted := false
	for i := range samples {
		s := &samples[i]
		us, ok := s.at(mono)
		near := max(us-v.reached, v.reached-us) <= StepLimit.Microseconds()
		isSteady := s.Steady+mono-s.At >= SteadyFor
		doubted = doubted || ok && (s.Jumped || !near && (s.Synced || isSteady))
		switch {
		case !ok:
		case near:
			agree++
			if s.Synced {
				synced++
			}
			if isSteady {
				steady++
			}
		case s.Synced:
			against++
		}
	}
	v.agreed = agree >= need
	v.plausible = v.agreed && !doubted
	v.confirmed = v.agreed && (synced > 0 && against == 0 || steady >= need && (against == 0 || synced > against))
}

// at returns the time of the sampled clock at mono, in microseconds. ok is false if the sample is too old or later
// than mono.
func (s *Sample) at(mono time.Duration) (us int64, ok bool) {
	age := mono - s.At
	if s.At > mono || age < 0 || age > MaxAge {
		return 0, false
	}
	return min(micros(s.Wall)+age.Microseconds(), micros(Max)), true
}
