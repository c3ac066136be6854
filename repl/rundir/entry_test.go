package rundir

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
)

func TestDecodeMalformedEntry(t *testing.T) {
	good := `{"name":"larry","cluster":"parking","fingerprint":"05dd294a383e66b9",` +
		`"addr":"127.0.0.1:7946","pid":7,"incarnation":"18446744073709551615","started":"2026-01-02T03:04:05Z"}`
	e, err := decodeEntry(id("larry").fileStem(), []byte(good))
	if err != nil {
		t.Fatalf("decoding a valid entry: got %v, want no error", err)
	}
	if want := uint64(1<<64 - 1); e.Incarnation != want {
		t.Fatalf("decoding a valid entry: Incarnation = %d, want %d", e.Incarnation, want)
	}

	for _, swap := range [][2]string{
		{`larry`, `Larry`}, {`larry`, `..`}, {`larry`, `larry\n`}, {`larry`, `moe`}, {`"parking"`, `""`}, {`"parking"`, `"garage"`},
		{`05dd`, `05DD`}, {`05dd`, `ffff`}, {`127.0.0.1:7946`, `127.0.0.1`}, {`127.0.0.1:7946`, `127.0.0.1:0`},
		{`127.0.0.1:7946`, `:7946`}, {`127.0.0.1:7946`, `\u001b[31m:7946`}, {`127.0.0.1:7946`, `a:99999`},
		{`"pid":7`, `"pid":0`}, {`"pid":7`, `"pid":-7`}, {`"pid":7`, `"pid":1e300`}, {`"1844`, `"9844`}, {`2026`, `soon`}, {`}`, ``}, {`}`, `}{}`},
	} {
		bad := strings.Replace(good, swap[0], swap[1], 1)
		if e, err := decodeEntry(id("larry").fileStem(), []byte(bad)); err == nil {
			t.Errorf("%s was read as %+v", bad, e)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add("larry-", []byte(`{"name":"larry","cluster":"parking","fingerprint":"05dd294a383e66b9","addr":"[::1]:7946","pid":7,"incarnation":"3","started":"2026-01-02T03:04:05Z"}`))
	f.Add("", []byte(`{}`))
	f.Add("", []byte(`[`))
	f.Fuzz(func(t *testing.T, stem string, data []byte) {
		// decodeEntry rejects an entry whose ID doesn't match its file name, so derive the name from the fuzzed data.
		var claimed ID
		if json.Unmarshal(data, &claimed) == nil && strings.HasPrefix(claimed.fileStem(), stem) {
			stem = claimed.fileStem()
		}
		e, err := decodeEntry(stem, data)
		if err != nil {
			return
		}
		if _, err := parsePort(e.Addr); err != nil {
			t.Fatalf("decodeEntry accepted %q with Addr = %q, want a valid address: %v", data, e.Addr, err)
		}
		if err := e.validate(); err != nil {
			t.Fatalf("decodeEntry accepted %q as %+v, want an entry that passes validate: %v", data, e, err)
		}
		if e.PID <= 0 {
			t.Fatalf("decodeEntry accepted %q with PID = %d, want a positive PID", data, e.PID)
		}
		if got := e.fileStem(); got != stem {
			t.Fatalf("decodeEntry accepted %q with file stem %q, want %q", data, got, stem)
		}
		if name := stem + ".json"; !fileNamePattern.MatchString(name) {
			t.Fatalf("decodeEntry accepted %q from the file %q, want a name that matches %v", data, name, fileNamePattern)
		}

		again, err := json.Marshal(e)
		if err != nil {
			t.Fatal(err)
		}
		if len(again) > maxFileSize {
			t.Fatalf("an entry of %d bytes", len(again))
		}
		back, err := decodeEntry(stem, again)
		if err != nil {
			t.Fatalf("decoding the re-encoded entry %s: got %v, want no error", again, err)
		}
		if !back.Started.Equal(e.Started) {
			t.Fatalf("decoding the re-encoded entry %s: Started = %v, want %v", again, back.Started, e.Started)
		}
		back.Started = e.Started
		if !reflect.DeepEqual(back, e) {
			t.Fatalf("%+v became %+v", e, back)
		}
	})
}
