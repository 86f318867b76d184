package operator

import (
	"fmt"
	"testing"
)

// No mistyped weight reaches the registry.
func FuzzParseWeight(f *testing.F) {
	for value, valid := range map[string]bool{
		"a1=2": true, "A=0.5": true, "0=100": true, "a": false, "=1": false, "x=1": false, "a=0": false, "a=NaN": false, "a=101": false, "a=1=2": false,
	} {
		if _, _, err := ParseWeight(value); (err == nil) != valid {
			f.Errorf("%q: %v", value, err)
		}
		f.Add(value)
	}
	f.Fuzz(func(t *testing.T, value string) {
		node, weight, err := ParseWeight(value)
		if err != nil {
			return
		}
		if n, w, err := ParseWeight(fmt.Sprintf("%s=%v", node, weight)); err != nil || n != node || w != weight || w <= 0 || w > maxWeight {
			t.Errorf("%q is %q and %v: %v", value, node, weight, err)
		}
	})
}
