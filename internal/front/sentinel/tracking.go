package sentinel

import (
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/redis/resp"
)

// tracking is a client's choice in CLIENT TRACKING. A Sentinel has no keys, so the choice has no effect. Clients such as rueidis
// make it on every connection, and give up after an error.
type tracking struct {
	flags    []string // as in CLIENT TRACKINGINFO; nil if tracking is off
	prefixes []string
	to       int64 // the client in REDIRECT, or 0
}

// redirect returns the reply to CLIENT GETREDIR.
func (t *tracking) redirect() int64 {
	if t.flags == nil {
		return -1
	}
	return t.to
}

// setTracking implements CLIENT TRACKING ON|OFF [REDIRECT id] [PREFIX prefix ...] [BCAST] [OPTIN] [OPTOUT] [NOLOOP].
func (c *client) setTracking(args []string) {
	t, valid := tracking{flags: []string{"on"}}, true
	for rest := args[1:]; len(rest) > 0 && valid; rest = rest[1:] {
		switch option := strings.ToLower(rest[0]); {
		case slices.Contains([]string{"bcast", "optin", "optout", "noloop"}, option):
			t.flags = append(t.flags, option)
		case option == "prefix" && len(rest) > 1:
			rest = rest[1:]
			t.prefixes = append(t.prefixes, rest[0])
		case option == "redirect" && len(rest) > 1:
			rest = rest[1:]
			t.to, valid = resp.ParseInt(rest[0])
		default:
			valid = false
		}
	}
	switch {
	case valid && strings.EqualFold(args[0], "on"):
		c.tracking = t
	case valid && strings.EqualFold(args[0], "off"):
		c.tracking = tracking{}
	default:
		c.fail(errSyntax)
		return
	}
	c.reply(resp.AppendOK(nil))
}

// caching implements CLIENT CACHING YES|NO.
func (c *client) caching(args []string) {
	switch mode := map[string]string{"yes": "optin", "no": "optout"}[strings.ToLower(args[0])]; {
	case mode == "":
		c.fail(errSyntax)
	case !slices.Contains(c.tracking.flags, mode):
		c.fail("ERR CLIENT CACHING %s is only valid when tracking is enabled in %s mode.", strings.ToUpper(args[0]), strings.ToUpper(mode))
	default:
		c.reply(resp.AppendOK(nil))
	}
}

func (c *client) trackingInfo([]string) {
	flags := c.tracking.flags
	if flags == nil {
		flags = []string{"off"}
	}
	b := appendStrings(resp.AppendSet(appendStrings(resp.AppendMap(nil, 3), "flags"), len(flags)), flags...)
	b = resp.AppendInt(appendStrings(b, "redirect"), c.tracking.redirect())
	c.reply(appendList(appendStrings(b, "prefixes"), c.tracking.prefixes...))
}
