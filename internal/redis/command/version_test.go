package command_test

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/command/memview"
)

// A library may choose its functions by the version. Each format sees its own choice, whatever the process has compiled before, and the
// deletion of the library after the raise frees exactly the names that it has taken.
func TestALibraryThatDependsOnTheVersion(t *testing.T) {
	const library = "#!lua name=lib\nredis.register_function(redis.REDIS_VERSION_NUM < 0x070400 and 'old' or 'new', function() return redis.REDIS_VERSION end)"
	old, raised := &memview.View{Rules: format.Version74.Since - 1}, &memview.View{}
	want := func(v *memview.View, reply, line, last string) {
		t.Helper()
		if got := string(evaluate(v, append(words(line), []byte(last)), nil)); !strings.HasSuffix(got, reply+"\r\n") {
			t.Errorf("%s %q in format %d: %q, want %s", line, last, v.Format(), got, reply)
		}
	}
	want(old, "lib", "_function load", library)
	want(raised, "lib", "_function load", library)
	want(old, "7.2.4", "fcall old", "0")
	want(raised, "7.4.0", "fcall new", "0")

	old.Rules = format.Version74.Since
	want(old, "second", "_function load", "#!lua name=second\nredis.register_function('new', function() return 2 end)")
	want(old, "OK", "_function delete", "lib")
	want(old, ":2", "fcall new", "0")
	want(old, "third", "_function load", "#!lua name=third\nredis.register_function('old', function() end)")
}
