package server

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/redis/resp"
)

// maxPrefixes bounds the memory for the prefixes of one client, in bytes. Each takes prefixSize in addition to its text.
const maxPrefixes, prefixSize = 64 << 10, 16

// clientTracking implements CLIENT TRACKING ON|OFF [REDIRECT id] [PREFIX prefix ...] [BCAST] [OPTIN] [OPTOUT] [NOLOOP].
func (c *session) clientTracking(args [][]byte, out []byte) []byte {
	wanted := caching{session: c}
	var redirect bool
	for i := 3; i < len(args); i++ {
		more := i+1 < len(args)
		switch {
		case is(args[i], "redirect") && more:
			i++
			id, isInt := resp.ParseInt(args[i])
			switch {
			case redirect:
				return resp.AppendError(out, "ERR A client can only redirect to a single other client")
			case !isInt:
				return resp.AppendError(out, errNotInteger)
			case c.srv.sessionOf(id) == nil:
				return resp.AppendError(out, "ERR The client ID you want redirect to does not exist")
			}
			wanted.redirect, redirect = id, true
		case is(args[i], "bcast"):
			wanted.broadcast = true
		case is(args[i], "optin"):
			wanted.optIn = true
		case is(args[i], "optout"):
			wanted.optOut = true
		case is(args[i], "noloop"):
			wanted.noLoop = true
		case is(args[i], "prefix") && more:
			i++
			wanted.prefixes = append(wanted.prefixes, string(args[i]))
		default:
			return resp.AppendError(out, errSyntax)
		}
	}
	switch {
	case is(args[2], "off"):
		c.stopCaching()
		return resp.AppendOK(out)
	case !is(args[2], "on"):
		return resp.AppendError(out, errSyntax)
	}
	prefixes := wanted.allPrefixes(c.caching)
	size := 0
	for _, p := range prefixes {
		size += len(p) + prefixSize
	}
	if size > maxPrefixes {
		return resp.AppendError(out, fmt.Sprintf("ERR the prefixes of this client take more than %d bytes", maxPrefixes))
	}
	if problem := wanted.check(c.caching); problem != "" {
		return resp.AppendError(out, "ERR "+problem)
	}
	if c.caching == nil {
		if err := c.srv.backend.Subscribe([]pubsub.Topic{pubsub.CacheTopic}); err != nil {
			return resp.AppendError(out, "ERR "+err.Error())
		}
		c.srv.readers.clients.Add(1)
	}
	r, earlier := &c.srv.readers, c.srv.earlierChanges()
	r.mu.Lock()
	if c.caching == nil {
		r.start(&wanted, earlier...)
	} else {
		wanted.number = c.caching.number
		r.caches[wanted.number] = &wanted
		wanted.holds, wanted.held = c.caching.holds, c.caching.held
		wanted.heldBytes, wanted.own, wanted.written = c.caching.heldBytes, c.caching.own, c.caching.written
	}
	wanted.prefixes = prefixes
	c.caching = &wanted
	r.mu.Unlock()
	c.rights.checkFeeds()
	return resp.AppendOK(out)
}

// allPrefixes returns the prefixes of t and of current, which may be nil, in order.
func (t *caching) allPrefixes(current *caching) []string {
	all := slices.Clone(t.prefixes)
	if current != nil {
		all = append(all, current.prefixes...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// check returns why a client cannot choose t when it already has current, which may be nil.
func (t *caching) check(current *caching) (problem string) {
	switch {
	case len(t.prefixes) > 0 && !t.broadcast:
		return "PREFIX option requires BCAST mode to be enabled"
	case current != nil && current.broadcast != t.broadcast:
		return "You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with a different mode."
	case t.broadcast && (t.optIn || t.optOut):
		return "OPTIN and OPTOUT are not compatible with BCAST"
	case t.optIn && t.optOut:
		return "You can't specify both OPTIN mode and OPTOUT mode"
	case current != nil && (t.optIn && current.optOut || t.optOut && current.optIn):
		return "You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it with a different mode."
	}
	for i, p := range t.prefixes {
		if current != nil {
			for _, old := range current.prefixes {
				if old != p && overlap(old, p) {
					return fmt.Sprintf("Prefix '%.128s' overlaps with an existing prefix '%.128s'. Prefixes for a single client must not overlap.", p, old)
				}
			}
		}
		for _, other := range t.prefixes[i+1:] {
			if overlap(p, other) {
				return fmt.Sprintf("Prefix '%.128s' overlaps with another provided prefix '%.128s'. Prefixes for a single client must not overlap.", p, other)
			}
		}
	}
	return ""
}

func overlap(a, b string) bool { return strings.HasPrefix(a, b) || strings.HasPrefix(b, a) }

// clientCaching implements CLIENT CACHING YES|NO, which holds for the next command or transaction.
func (c *session) clientCaching(args [][]byte, out []byte) []byte {
	t := c.caching
	switch {
	case t == nil || !t.optIn && !t.optOut:
		return resp.AppendError(out, "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled")
	case is(args[2], "yes") && t.optIn:
		t.next = "yes"
	case is(args[2], "no") && t.optOut:
		t.next = "no"
	case is(args[2], "yes"):
		return resp.AppendError(out, "ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.")
	case is(args[2], "no"):
		return resp.AppendError(out, "ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.")
	default:
		return resp.AppendError(out, errSyntax)
	}
	return resp.AppendOK(out)
}

func (c *session) clientGetRedir(_ [][]byte, out []byte) []byte {
	return resp.AppendInt(out, c.redirectedTo())
}

// redirectedTo returns the client that gets this client's messages about changed keys: 0 is this client, -1 none.
func (c *session) redirectedTo() int64 {
	if c.caching == nil {
		return -1
	}
	return c.caching.redirect
}

// describeCaching returns the flags of CLIENT TRACKING in CLIENT LIST, and redirectedTo. Any goroutine may call it.
func (c *session) describeCaching() (flags string, redirect int64) {
	c.srv.readers.mu.Lock()
	t, redirect := c.caching, c.redirectedTo()
	c.srv.readers.mu.Unlock()
	if t == nil {
		return "", redirect
	}
	flags = "t"
	if redirect != 0 && c.srv.sessionOf(redirect) == nil {
		flags += "R"
	}
	if t.broadcast {
		flags += "B"
	}
	return flags, redirect
}

func (c *session) clientTrackingInfo(_ [][]byte, out []byte) []byte {
	flags := []string{"off"}
	var prefixes []string
	if t := c.caching; t != nil {
		flags[0], prefixes = "on", t.prefixes
		for _, f := range []struct {
			set  bool
			name string
		}{
			{t.broadcast, "bcast"},
			{t.optIn, "optin"},
			{t.optIn && t.next != "", "caching-yes"},
			{t.optOut, "optout"},
			{t.optOut && t.next != "", "caching-no"},
			{t.noLoop, "noloop"},
			{t.redirect != 0 && c.srv.sessionOf(t.redirect) == nil, "broken_redirect"},
		} {
			if f.set {
				flags = append(flags, f.name)
			}
		}
	}
	out = resp.AppendBulk(resp.AppendMap(out, 3), "flags")
	out = resp.AppendSet(out, len(flags))
	for _, f := range flags {
		out = resp.AppendBulk(out, f)
	}
	out = resp.AppendInt(resp.AppendBulk(out, "redirect"), c.redirectedTo())
	return appendNames(resp.AppendBulk(out, "prefixes"), prefixes)
}
