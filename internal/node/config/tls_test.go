package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestTLSSettings(t *testing.T) {
	for args, want := range map[string]string{
		"--tls-name=DB.example.,*.db.example,[2001:db8::1]":  "[*.db.example 127.0.0.1 192.0.2.7 2001:db8::1 ::1 db.example localhost machine] <nil>",
		"--addr=0.0.0.0 --advertise=node.example --insecure": "[127.0.0.1 192.0.2.7 ::1 localhost machine node.example] <nil>",
		"--tls-name=db.example:6379":                         "without ports",
		"--tls-name=bücher.example":                          "in ASCII",
		"--tls-cert=c":                                       "set tls-key",
		"--tls-client-user=cn":                               "set tls-client-ca",
		"--tls-client-optional":                              "set tls-client-ca",
		"--tls-client-ca=c --tls-client-user=name":           "want CN, URI or off",
		"--tls-key=k":                                        "set tls-cert",
		"--tls-cert=c --tls-key=k --tls-name=n":              "either this or tls-cert",
	} {
		s, err := newTestLoad(t, nil, nil, strings.Fields(args)...)
		if got := fmt.Sprint(s.CertificateNames("Machine", []string{"192.0.2.7:1", "[::]:2"}), err); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", args, got, want)
		}
	}
}
