package server

import (
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestFiltersOfClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newPipedServer(t, Config{}, newFakeNode(t, 1))
		worker, subscriber := s.dialFrom(t, "10.0.0.1"), s.dialFrom(t, "2001:db8::1")
		worker.want(`"OK"`, "CLIENT", "SETNAME", "worker")
		worker.want(`"OK"`, "CLIENT", "SETINFO", "LIB-NAME", "lib")
		worker.want(`"OK"`, "CLIENT", "CAPA", "unknown", "redirect")
		worker.want(`"OK"`, "SELECT", "3")
		time.Sleep(time.Minute)
		subscriber.do("SUBSCRIBE", "news")
		c := s.dialFrom(t, "10.0.0.1")
		ids := regexp.MustCompile(`id=(\d+)`)
		for filter, want := range map[string]string{
			"": "123", "SKIPME yes": "12", "ID 3 1": "13", "ID 1 2 TYPE normal": "1", "NOT-ID 1 2": "3", "TYPE pubsub": "2", "TYPE primary": "",
			"NAME worker": "1", "NOT-NAME worker": "23", "LIB-NAME lib": "1", "LIB-VER 1": "", "DB 3": "1", "not-db 3": "23", "CAPA r": "1",
			"IP 10.0.0.1": "13", "IP 2001:db8::1": "2", "ADDR 10.0.0.1:1234": "13", "MAXAGE 60": "12", "MAXAGE 61": "", "IDLE 60": "1",
			"FLAGS P": "2", "FLAGS N": "13", "FLAGS Pb": "", "NOT-FLAGS P": "13", "USER default": "123", "NOT-USER default": "",
		} {
			got := ""
			for _, m := range ids.FindAllStringSubmatch(c.do(strings.Fields("CLIENT LIST "+filter)...), -1) {
				got += m[1]
			}
			if got != want {
				t.Errorf("CLIENT LIST %s has the clients %q, want %q", filter, got, want)
			}
		}
		for filter, want := range map[string]string{
			"NAME a b": "syntax error", "COLOUR red": "syntax error", "NOT-IDLE 1": "syntax error", "SKIPME 1": "syntax error", "ID 0": "client-id should",
			"DB 16": "DB number should", "IDLE 0": "idle should", "MAXAGE x": "maxage is not", "FLAGS NZN": "Unknown flags", "USER x": "No such user",
			strings.Repeat("DB 0 ", maxClientTests+1): "at most 64 filters",
		} {
			c.wantPrefix("(error) ERR "+want, strings.Fields("CLIENT KILL "+filter)...)
		}
		if info := worker.do("CLIENT", "INFO"); !strings.Contains(info, " age=60 idle=0 ") {
			t.Errorf("a client is idle while its command runs: %s", info)
		}
		c.want("(integer) 1", "CLIENT", "KILL", "IP", "10.0.0.1")
		worker.closed()
	})
}

func TestScriptShow(t *testing.T) {
	c := newTestServer(t, Config{}, newFakeNode(t, 4)).dial()
	c.want(`"return 1"`, "SCRIPT", "SHOW", strings.Trim(c.do("SCRIPT", "LOAD", "return 1"), `"`))
	c.want("(error) NOSCRIPT No matching script.", "SCRIPT", "SHOW", strings.Repeat("0", 40))
	c.want("(error) NOSCRIPT No matching script.", "SCRIPT", "SHOW", "x")
}
