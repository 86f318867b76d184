package redisfile

import (
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
)

// Valkey's compressed dumps are imported. They have no checksum of their own, so that of the frame must find damage.
func TestCompressedFilesOfValkey(t *testing.T) {
	value := strings.Repeat("0123456789", 20000)
	plain := "VALKEY080\x00\x01k\x80\x00\x03\x0d\x40" + value + "\xff\x00\x00\x00\x00\x00\x00\x00\x00"
	linked, err := os.ReadFile("testdata/linked.lz4") // of plain, by `lz4 -B4 -BD -BX`
	if err != nil {
		t.Fatal(err)
	}
	z, err := zstd.NewWriter(nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{"VCS\x01\x01\x00\x01" + string(linked), "VCS\x01\x02\x00\x01" + string(z.EncodeAll([]byte(plain), nil))} {
		if got, err := content(t, file); err != nil || !slices.Equal(got, []string{"0 k 0 [" + value + "] <nil>"}) {
			t.Errorf("codec %d: %.100q, %v", file[4], got, err)
		}
		end := len(file) - 4
		for what, damaged := range map[string]string{"checksum": file[:end] + "1234", "end": file[:end], "half": file[:end/2], "version": "VCS\x02" + file[4:]} {
			if _, err := content(t, damaged); err == nil {
				t.Errorf("codec %d: a file with a wrong %s is accepted", file[4], what)
			}
		}
	}
}

// Any bytes give content or an error.
func FuzzEnvelope(f *testing.F) {
	f.Fuzz(func(_ *testing.T, file string) {
		if r, err := Uncompressed(strings.NewReader(file)); err == nil {
			_, _ = io.CopyN(io.Discard, r, 1<<20)
		}
	})
}
