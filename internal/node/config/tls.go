package config

import (
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
)

const maxTLSNames = 100

// certificateName matches a host name that a certificate can hold. It may begin with a wildcard.
var certificateName = regexp.MustCompile(`^(\*\.)?[\w-]{1,63}(\.[\w-]{1,63})*$`)

// asCertificateName returns a host in the form of a certificate, or "" if it cannot be in one.
func asCertificateName(host string) string {
	host = strings.ToLower(strings.TrimSuffix(strings.Trim(host, "[] "), "."))
	switch ip := net.ParseIP(host); {
	case ip != nil && !ip.IsUnspecified():
		return ip.String()
	case ip == nil && len(host) <= 253 && certificateName.MatchString(host):
		return host
	}
	return ""
}

func setTLSNames(s *Serve, v string) error {
	s.TLSNames = nil
	for part := range strings.SplitSeq(v, ",") {
		if strings.TrimSpace(part) == "" {
			continue
		}
		name := asCertificateName(part)
		if name == "" || len(s.TLSNames) == maxTLSNames {
			return fmt.Errorf("want up to %d host names in ASCII or IP addresses, without ports, separated by commas", maxTLSNames)
		}
		s.TLSNames = append(s.TLSNames, name)
	}
	return nil
}

func setTLSClientUser(s *Serve, v string) error {
	switch part := strings.ToUpper(v); part {
	case "OFF":
		s.TLSClientUser = ""
	case "CN", "URI":
		s.TLSClientUser = part
	default:
		return errors.New("want CN, URI or off")
	}
	return nil
}

// checkTLS reports the settings of TLS that contradict each other.
func (s Serve) checkTLS(bad func(key, value, want string)) {
	switch {
	case s.TLSCert != "" && s.TLSKey == "":
		bad("tls-cert", s.TLSCert, "its key too: set tls-key, which may be the same file")
	case s.TLSCert == "" && s.TLSKey != "":
		bad("tls-key", s.TLSKey, "its certificate too: set tls-cert")
	case s.TLSCert != "" && len(s.TLSNames) > 0:
		bad("tls-name", joinList(s.TLSNames), "either this or tls-cert: the names are for the certificate that the cluster makes")
	}
	const wantAuthorities = "the authorities of the clients too: set tls-client-ca"
	if s.TLSClientCA == "" && s.TLSClientUser != "" {
		bad("tls-client-user", s.TLSClientUser, wantAuthorities)
	}
	if s.TLSClientCA == "" && s.TLSClientOptional {
		bad("tls-client-optional", "true", wantAuthorities)
	}
}

// CertificateNames returns the names for the certificate that the node makes, in order. bound are the addresses of its listeners.
func (s Serve) CertificateNames(hostName string, bound []string) []string {
	hosts := append([]string{s.Advertise, hostName, "localhost", "127.0.0.1", "::1"}, s.TLSNames...)
	for _, a := range s.addresses() {
		bound = append(bound, a.value)
	}
	for _, addr := range bound {
		host, _, _ := net.SplitHostPort(addr)
		hosts = append(hosts, host)
	}
	for i := range hosts {
		hosts[i] = asCertificateName(hosts[i])
	}
	slices.Sort(hosts)
	return slices.DeleteFunc(slices.Compact(hosts), func(name string) bool { return name == "" })
}
