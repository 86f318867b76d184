package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

const (
	// sentinelPortOffset leads from the port of Redis to that of its Sentinel, and failoverPortOffset from there to --failover-addr.
	sentinelPortOffset = 20000
	failoverPortOffset = 1000
	maxSentinelNames   = 64
)

// sentinelName matches a name of the master. The messages of a Sentinel separate their words by spaces.
var sentinelName = regexp.MustCompile(`^[!-~]{1,128}$`)

func setSentinelNames(s *Serve, v string) error {
	s.SentinelNames = nil
	for name := range strings.SplitSeq(v, ",") {
		name = strings.TrimSpace(name)
		if !sentinelName.MatchString(name) || len(s.SentinelNames) == maxSentinelNames {
			return fmt.Errorf("want 1 to %d names separated by commas, each of up to 128 ASCII characters without spaces", maxSentinelNames)
		}
		if !slices.Contains(s.SentinelNames, name) {
			s.SentinelNames = append(s.SentinelNames, name)
		}
	}
	return nil
}

// completeSentinel derives the parts of SentinelAddr and FailoverAddr that were not given.
func (s *Serve) completeSentinel() error {
	if s.SentinelAddr == "" {
		if s.FailoverAddr != "" {
			return &Error{Key: "failover-addr", Value: s.FailoverAddr, Want: "it is the address that Sentinels name: set sentinel-addr too"}
		}
		return nil
	}
	derive := func(key string, into *string, fromKey, from string, offset int) error {
		if *into != "" && !lacksPort(*into) {
			return nil
		}
		addr, err := shiftPort(from, offset)
		if err != nil {
			return &Error{
				Key: key, Source: "derived from " + fromKey + " " + from,
				Want: fmt.Sprintf("the port of %s plus %d is above 65535: set %s with a port", fromKey, offset, key),
			}
		}
		if *into != "" {
			addr = withPortOf(addr, *into)
		}
		*into = addr
		return nil
	}
	if err := derive("sentinel-addr", &s.SentinelAddr, "addr", s.Addr, sentinelPortOffset); err != nil {
		return err
	}
	return derive("failover-addr", &s.FailoverAddr, "sentinel-addr", s.SentinelAddr, failoverPortOffset)
}
