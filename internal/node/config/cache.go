package config

import (
	"errors"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/redis/eviction"
)

// binaryUnits translates the units that are powers of 1024 only in Redis.
var binaryUnits = strings.NewReplacer("kb", "kib", "mb", "mib", "gb", "gib", "tb", "tib")

// ParseMaxMemory is like ParseSize with the units of Redis, so that a value means the same here, in redis.conf and in CONFIG SET.
// It refuses a fraction of one byte, because 0 is no limit.
func ParseMaxMemory(text string) (bytes int64, ok bool) {
	size, err := ParseSize(binaryUnits.Replace(strings.ToLower(text)))
	return int64(size), err == nil && (size > 0 || !strings.ContainsAny(text, "123456789"))
}

func setMaxMemory(s *Serve, v string) error {
	bytes, ok := ParseMaxMemory(v)
	if !ok {
		return errors.New("want bytes with the units of Redis: 1g is 10⁹, 1gb and 1GiB are 2³⁰; 0 is no limit")
	}
	s.setParameter("maxmemory", strconv.FormatInt(bytes, 10))
	return nil
}

func setPolicy(s *Serve, v string) error {
	if _, _, ok := eviction.ParsePolicy(v); !ok {
		return errors.New("want one of " + strings.Join(eviction.PolicyNames(), ", "))
	}
	s.setParameter("maxmemory-policy", strings.ToLower(v))
	return nil
}

func (s *Serve) setParameter(name, value string) {
	if s.Parameters == nil {
		s.Parameters = map[string]string{}
	}
	s.Parameters[name] = value
}
