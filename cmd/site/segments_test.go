package main

import "testing"

func TestMergeDataSegments(t *testing.T) {
	// The data section goes between a Wasm header and memory section (before) and a custom section (after).
	const before, after = "\x00asm\x01\x00\x00\x00" + "\x05\x03\x01\x00\x01", "\x00\x02\x01x"
	const split = "\x0b\x0e\x02" + "\x00\x41\x05\x0b\x01c" + "\x00\x41\x01\x0b\x02ab"
	const merged = "\x0b\x0c\x01" + "\x00\x41\x00\x0b\x06\x00ab\x00\x00c"
	if got, err := mergeDataSegments([]byte(before + split + after)); err != nil || string(got) != before+merged+after {
		t.Errorf("merging two data segments: got %q, %v; want %q, nil", got, err, before+merged+after)
	}
	for name, section := range map[string]string{"no data": "", "a passive segment": "\x0b\x04\x01\x01\x01a", "a short segment": split[:9]} {
		if _, err := mergeDataSegments([]byte(before + section)); err == nil {
			t.Errorf("a program with %s is accepted", name)
		}
	}
}
