package client

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

const defaultPort = "6379"

// errURL is returned for a text that is no URL. It does not contain the text, because that may contain a password.
var errURL = errors.New("not a URL: want redis://user:password@host:port/database, with special characters as %XX")

// ParseAddress parses a URL as ParseURL does, or host:port, or a host alone. Its errors contain no password.
func ParseAddress(text string) (l Login, named bool, err error) {
	text = strings.TrimSpace(text)
	if strings.ContainsAny(text, "/@,=") {
		return ParseURL(text)
	}
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		host, port = strings.Trim(text, "[]"), defaultPort
		_, notIP := netip.ParseAddr(host)
		if strings.Trim(host, "0123456789") == "" || strings.Contains(host, ":") && notIP != nil {
			return Login{}, false, errors.New("want host:port, a host, or a URL such as redis://host:port")
		}
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return Login{}, false, errors.New("want host:port with a port from 1 to 65535")
	}
	return Login{Addr: net.JoinHostPort(host, port), Protocol: 2}, false, nil
}

// ParseURL parses redis://user:password@host:port/database, and the same with rediss:// for TLS.
// unix://user:password@/path?db=3 names a Unix socket. named is true if the URL names a database.
//
// The options for TLS are cacert, cert and key, which name PEM files, sni, and skip_verify=true. Those for a Sentinel
// are master_name and sentinel_password.
func ParseURL(text string) (l Login, named bool, err error) {
	u, err := url.Parse(text)
	if err != nil || !strings.Contains(text, ":/") || u.Fragment != "" {
		return Login{}, false, errURL
	}
	options, err := url.ParseQuery(u.RawQuery)
	if err != nil || u.Scheme != "unix" && strings.Contains(u.Path+u.RawQuery, "@") { // an unescaped password
		return Login{}, false, errURL
	}
	l.Protocol = 2
	if u.User != nil {
		l.User = u.User.Username()
		l.Password, _ = u.User.Password() // empty if there is none
	}
	database := strings.Trim(u.Path, "/")
	host := cmp.Or(u.Hostname(), "localhost")
	allowed := []string{"db", "master_name", "sentinel_password"}
	switch u.Scheme {
	case "redis", "valkey":
		l.Addr = net.JoinHostPort(host, cmp.Or(u.Port(), defaultPort))
	case "rediss", "valkeys":
		l.Addr = net.JoinHostPort(host, cmp.Or(u.Port(), defaultPort))
		allowed = append(allowed, "cacert", "cert", "key", "sni", "skip_verify")
		if err := l.useOptions(host, options); err != nil {
			return Login{}, false, err
		}
	case "unix":
		if l.Addr, database = u.Path, ""; l.Addr == "" || u.Host != "" {
			return Login{}, false, errors.New("want unix://user:password@/path/of/the/socket, with special characters as %XX")
		}
	default:
		return Login{}, false, fmt.Errorf("unknown scheme %q: want redis, rediss or unix", u.Scheme)
	}
	for _, name := range slices.Sorted(maps.Keys(options)) {
		if !slices.Contains(allowed, name) {
			return Login{}, false, fmt.Errorf("unknown option %q: want db, master_name or sentinel_password, "+
				"or with rediss:// cacert, cert, key, sni or skip_verify", name)
		}
	}
	l.Master, l.SentinelPassword = options.Get("master_name"), options.Get("sentinel_password")
	if database = cmp.Or(options.Get("db"), database); database != "" {
		if l.Database, err = strconv.Atoi(database); err != nil || l.Database < 0 {
			return Login{}, false, errors.New("want the number of a database after the port, as in redis://host:port/3")
		}
	}
	return l, database != "", nil
}

// useOptions makes the login use TLS as the options of a URL describe. It reads their files.
func (l *Login) useOptions(host string, options url.Values) error {
	l.TLS = &tls.Config{ServerName: cmp.Or(options.Get("sni"), host), MinVersion: tls.VersionTLS12}
	l.TLS.InsecureSkipVerify = options.Get("skip_verify") == "true" || options.Get("skip_verify") == "1"
	if options.Has("cacert") {
		if err := l.trust(options.Get("cacert")); err != nil {
			return err
		}
	}
	if options.Has("cert") || options.Has("key") {
		if err := l.UseCertificate(options.Get("cert"), options.Get("key")); err != nil {
			return fmt.Errorf("cert and key: %w", err)
		}
	}
	return nil
}
