package registry

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"github.com/quorddb/quord/internal/redis/acl"
)

func TestUsersNeedFormat2AndTheirRevision(t *testing.T) {
	r := newTestRegistry(t, 1)
	change := Command{ChangeUsers: &acl.Change{}}
	for i := range acl.MaxUsers { // with bytes that are no UTF-8, and near the limit of all
		change.ChangeUsers.Users = append(change.ChangeUsers.Users, acl.Stored{Name: fmt.Append(nil, "\xff", i), Text: bytes.Repeat([]byte{0xfe}, 1040)})
	}
	encoded, err := change.Encode()
	if err == nil {
		change, err = DecodeCommand(encoded)
	}
	if err != nil {
		t.Fatal(err)
	}
	r.settings.Format = 1
	if err := r.Apply(change, 0).Err(); !errors.Is(err, ErrFormat) || bytes.Contains(r.Encode(), []byte("users")) {
		t.Errorf("format 1 has taken users: %v", err)
	}
	r.settings.Format, r.members[0].Format = 2, 2
	if res := r.Apply(change, 0); res.Err() != nil || r.Users().Of("\xff7").Revision != res.Revision {
		t.Fatalf("%+v", res)
	}
	if err := r.Apply(change, 0).Err(); !errors.Is(err, ErrStale) {
		t.Errorf("a change from an outdated copy: %v", err)
	}
	again, err := Decode(r.Encode())
	if err != nil || !bytes.Equal(again.Users().Of("\xff7").Text, change.ChangeUsers.Users[7].Text) {
		t.Errorf("the users were not stored: %v", err)
	}
}
