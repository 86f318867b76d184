package config

import (
	"errors"
	"fmt"
	"net"
	"regexp"
	"strconv"
	"strings"
	"unicode"
)

// hostName matches the name of a host. It has a letter, so that a port alone is not taken for a host.
var hostName = regexp.MustCompile(`^[\w.-]*[A-Za-z][\w.-]*$`)

// setAddr parses host:port. A host alone gets an empty port, which Serve.complete fills in.
func setAddr(into *string, v string) error {
	if strings.ContainsAny(v, "/@") {
		return errors.New("want host:port, not a URL; the password is a setting of its own")
	}
	alone := strings.TrimSuffix(strings.TrimPrefix(v, "["), "]")
	if net.ParseIP(alone) != nil || hostName.MatchString(v) {
		*into = net.JoinHostPort(alone, "")
		return nil
	}
	host, port, err := net.SplitHostPort(v)
	if err != nil || strings.ContainsFunc(host, unicode.IsSpace) {
		return errors.New("want host:port, such as 127.0.0.1:6379 or [::1]:6379")
	}
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return errors.New("want host:port with a port from 0 to 65535")
	}
	*into = net.JoinHostPort(host, strconv.FormatUint(n, 10))
	return nil
}

// setOptionalAddr is like setAddr, but accepts "".
func setOptionalAddr(into *string, v string) error {
	if v == "" {
		*into = ""
		return nil
	}
	if setAddr(into, v) != nil {
		return errors.New(`want host:port, or "" to switch it off`)
	}
	return nil
}

func setAdvertise(s *Serve, v string) error {
	host := strings.TrimSuffix(strings.TrimPrefix(v, "["), "]")
	ip := net.ParseIP(host)
	switch {
	case ip != nil && ip.IsUnspecified():
		return errors.New("want a host that others can reach; this one means every interface")
	case ip == nil && strings.ContainsAny(host, ":/@ \t"):
		return errors.New("want a host name or an IP address, without a port")
	}
	s.Advertise = host
	return nil
}

func setJoin(s *Serve, v string) error {
	s.Join = nil
	if strings.Contains(v, "@") {
		return errors.New("want peer addresses host:port separated by commas, not a URL")
	}
	for _, part := range strings.Split(v, ",") {
		part = strings.TrimSpace(part)
		if part == "" {
			continue
		}
		var addr string
		if err := setAddr(&addr, part); err != nil || hasPortZero(addr) || strings.HasPrefix(addr, ":") {
			return fmt.Errorf("want peer addresses host:port separated by commas; %q is none", part)
		}
		s.Join = append(s.Join, addr)
	}
	if len(s.Join) > maxJoin {
		return fmt.Errorf("want up to %d addresses", maxJoin)
	}
	return nil
}

func joinList(list []string) string { return strings.Join(list, ",") }
