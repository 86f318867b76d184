package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestSentinelSettings(t *testing.T) {
	for args, want := range map[string]string{
		"--sentinel-addr=localhost":                             "localhost:26379 localhost:27379 [mymaster]",
		"--sentinel-addr=127.0.0.1:0 --sentinel-name=a,b,a":     "127.0.0.1:0 127.0.0.1:0 [a b]",
		"--sentinel-addr=127.0.0.1:5 --failover-addr=127.0.0.2": "127.0.0.1:5 127.0.0.2:1005",
		"--sentinel-addr=127.0.0.1:65000":                       "set failover-addr with a port",
		"--sentinel-addr=127.0.0.1:6379":                        "addr has this one already",
		"--sentinel-addr=192.0.2.1":                             "without a password only loopback",
		"--failover-addr=127.0.0.1:5":                           "set sentinel-addr too",
		"--sentinel-name=a,,b":                                  "names separated by commas",
	} {
		s, err := newTestLoad(t, nil, nil, strings.Fields(args)...)
		if got := fmt.Sprintf("%s %s %v %v", s.SentinelAddr, s.FailoverAddr, s.SentinelNames, err); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", args, got, want)
		}
	}
}
