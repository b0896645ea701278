package capture

import (
	"archive/zip"
	"bytes"
	"errors"
	"io"
	"testing"
)

func TestZipChecksumInDataDescriptorIsVerified(t *testing.T) {
	var b bytes.Buffer
	archive := zip.NewWriter(&b)
	w, err := archive.Create("ticks")
	if err != nil {
		t.Fatal(err)
	}
	_, err = io.WriteString(w, "market data")
	if err := errors.Join(err, archive.Close()); err != nil {
		t.Fatal(err)
	}
	signature := []byte("PK\x07\x08")
	damaged := bytes.Clone(b.Bytes())
	damaged[bytes.Index(damaged, signature)+len(signature)] ^= 1
	for name, tt := range map[string]struct {
		file []byte
		want error
	}{
		"intact":         {b.Bytes(), nil},
		"no signature":   {bytes.Replace(b.Bytes(), signature, nil, 1), nil},
		"wrong checksum": {damaged, ErrCompression},
	} {
		s, _, err := decompress(bytes.NewReader(tt.file))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadAll(s); !errors.Is(err, tt.want) || s.torn {
			t.Errorf("%s: error %v, truncated %t; want %v", name, err, s.torn, tt.want)
		}
	}
}
