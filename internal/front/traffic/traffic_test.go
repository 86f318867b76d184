package traffic

import (
	"testing"
	"time"
)

// Dashboards show rates, which INFO measures between two calls.
func TestRates(t *testing.T) {
	var r Rates
	at := time.Unix(100, 0)
	r.Update(at, Counts{Commands: 10, In: 100})
	if ops, in, _ := r.Update(at.Add(2*time.Second), Counts{Commands: 30, In: 300}); ops != 10 || in != 100 {
		t.Errorf("%v commands and %v bytes a second", ops, in)
	}
	if ops, _, _ := r.Update(at.Add(2500*time.Millisecond), Counts{Commands: 1000}); ops != 10 {
		t.Errorf("%v commands a second soon after the last call", ops)
	}
	if ops, _, _ := r.Update(at.Add(4*time.Second), Counts{Commands: 6}); ops != 3 {
		t.Errorf("%v commands a second after CONFIG RESETSTAT", ops)
	}
}
