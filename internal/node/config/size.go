package config

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Size is a number of bytes.
type Size int64

// The units of sizes.
const (
	KiB Size = 1 << 10
	MiB Size = 1 << 20
	GiB Size = 1 << 30
	TiB Size = 1 << 40
)

// sizeUnits contains the units that ParseSize accepts, in the descending order in which String tries them. The B may be
// left out: G is 10⁹, as in Redis and Kubernetes.
var sizeUnits = []struct {
	name string
	size Size
}{
	{"TiB", TiB},
	{"TB", 1e12},
	{"GiB", GiB},
	{"GB", 1e9},
	{"MiB", MiB},
	{"MB", 1e6},
	{"KiB", KiB},
	{"KB", 1e3},
	{"B", 1},
}

const sizeWant = "a size such as 1048576, 512KB, 32MiB or 1.5GiB (units K M G T for powers of 1000, Ki Mi Gi Ti for powers of 1024, with or without B)"

// ParseSize parses a number of bytes: a whole number, or a number with a unit (B, KB, KiB, MB, MiB, GB, GiB, TB, TiB).
// The case of the unit is ignored, and so is a missing B.
func ParseSize(text string) (Size, error) {
	end := strings.LastIndexAny(text, "0123456789.") + 1
	number, unit := text[:end], strings.TrimSpace(text[end:])
	factor := Size(0)
	for _, u := range sizeUnits {
		if strings.EqualFold(unit, u.name) || strings.EqualFold(unit+"B", u.name) {
			factor = u.size
		}
	}
	// Allow only digits and one point. ParseFloat would also accept hexadecimal numbers, exponents and underscores.
	if factor == 0 || number == "" || strings.Trim(number, "0123456789.") != "" {
		return 0, fmt.Errorf("size %q: want %s", text, sizeWant)
	}
	if whole, err := strconv.ParseInt(number, 10, 64); err == nil {
		if whole > math.MaxInt64/int64(factor) {
			return 0, fmt.Errorf("size %q: too large", text)
		}
		return Size(whole) * factor, nil
	}
	f, err := strconv.ParseFloat(number, 64)
	if err != nil || factor == 1 {
		return 0, fmt.Errorf("size %q: want %s", text, sizeWant)
	}
	if f*float64(factor) >= math.MaxInt64 {
		return 0, fmt.Errorf("size %q: too large", text)
	}
	return Size(f * float64(factor)), nil
}

// String returns s with the largest binary unit that divides it. ParseSize restores the exact value.
func (s Size) String() string {
	for _, u := range sizeUnits {
		if strings.HasSuffix(u.name, "iB") && s >= u.size && s%u.size == 0 {
			return strconv.FormatInt(int64(s/u.size), 10) + u.name
		}
	}
	return strconv.FormatInt(int64(s), 10) + "B"
}
