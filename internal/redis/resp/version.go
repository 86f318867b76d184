package resp

// RedisVersion is the version of Redis whose protocol and commands Quord follows. RedisVersionNumber is the same as a
// number, with one byte for each part.
const (
	RedisVersion       = "7.2.4"
	RedisVersionNumber = 0x070204
)
