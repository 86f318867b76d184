package config

import (
	"errors"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/redis/eviction"
)

// setMaxMemory uses the units of Redis, so that a value means the same here, in redis.conf and in CONFIG SET.
func setMaxMemory(s *Serve, v string) error {
	bytes, ok := eviction.ParseLimit(v)
	if !ok {
		return errors.New("want bytes with the units of Redis: 1g is 10⁹, 1gb and 1GiB are 2³⁰; 0 is no limit")
	}
	s.setParameter("maxmemory", strconv.FormatUint(bytes, 10))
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
