package resp

// RedisVersion is a version of Redis whose protocol and commands Quord follows.
type RedisVersion uint8

// The versions that Quord reports, and their number.
const (
	Redis72 RedisVersion = iota
	Redis74
	RedisVersions = iota
)

// String returns the version as in INFO.
func (v RedisVersion) String() string { return [RedisVersions]string{"7.2.4", "7.4.0"}[v] }

// Number returns the version with one byte for each part.
func (v RedisVersion) Number() int { return [RedisVersions]int{0x070204, 0x070400}[v] }
