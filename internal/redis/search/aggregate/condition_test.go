package aggregate

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
)

// Replicas of two versions would disagree on whether an FT.CREATE is valid.
func TestConditionsHaveTheFunctionsOfFormat6(t *testing.T) {
	want := strings.Fields(`abs case ceil contains day dayofmonth dayofweek dayofyear exists exp floor format geodistance hour log log2 lower
		minute month monthofyear parsetime split sqrt startswith strlen substr timefmt to_number to_str upper year`)
	if got := slices.Sorted(maps.Keys(functions)); !slices.Equal(got, want) {
		t.Errorf("the functions are %s: ParseCondition must refuse a new one in the older formats", got)
	}
}

// One document would take all memory of the node that indexes it.
func TestAConditionIsBounded(t *testing.T) {
	c, err := ParseCondition("format('" + strings.Repeat("%s", 100) + "'" + strings.Repeat(",@a", 100) + ")")
	if err == nil {
		_, err = c.Holds([]Value{Text(strings.Repeat("x", 1<<20))})
	}
	if !errors.Is(err, errCostlyCondition) {
		t.Errorf("got %v", err)
	}
}
