package main

import (
	"encoding/binary"
	"errors"
	"slices"
)

// See the WebAssembly binary format: https://webassembly.github.io/spec/core/binary/modules.html
const (
	wasmHeaderSize = 8
	dataSection    = 11
	opI32Const     = 0x41
	opEnd          = 0x0b
)

var errWasm = errors.New("unrecognised WebAssembly from the compiler; use the Go version listed in go.mod")

// mergeDataSegments rewrites program to use a single data segment, which saves 200 kB after gzip. Go's linker omits runs
// of zeros by emitting 100,000 segments, but the zeros compress far better than the segments' addresses.
func mergeDataSegments(program []byte) ([]byte, error) {
	for rest := program[wasmHeaderSize:]; len(rest) > 0; {
		content, after, ok := cutVector(rest[1:])
		if !ok {
			break
		}
		if rest[0] != dataSection {
			rest = after
			continue
		}
		memory, err := initialMemory(content)
		before := program[:len(program)-len(rest)]
		segments := appendVector([]byte{1, 0, opI32Const, 0, opEnd}, memory) // one segment, for memory 0 at address 0
		section := appendVector([]byte{dataSection}, segments)
		return slices.Concat(before, section, after), err
	}
	return nil, errWasm
}

// initialMemory returns the memory image that a data section describes.
func initialMemory(section []byte) (memory []byte, err error) {
	_, n := binary.Uvarint(section) // skip the segment count
	for rest := section[n:]; len(rest) > 0; {
		if len(rest) < 2 || rest[0] != 0 || rest[1] != opI32Const {
			return nil, errWasm
		}
		address, n := binary.Uvarint(rest[2:]) // signed, but never negative
		headerSize := min(2+n+1, len(rest))    // memory index, opI32Const, address, opEnd
		data, after, ok := cutVector(rest[headerSize:])
		if !ok {
			return nil, errWasm
		}
		if end := int(address) + len(data); end > len(memory) {
			memory = append(memory, make([]byte, end-len(memory))...)
		}
		copy(memory[address:], data)
		rest = after
	}
	return memory, nil
}

// cutVector splits a length-prefixed byte vector off the front of b.
func cutVector(b []byte) (content, after []byte, ok bool) {
	size, n := binary.Uvarint(b)
	if n <= 0 || size > uint64(len(b)-n) {
		return nil, nil, false
	}
	return b[n:][:size], b[n:][size:], true
}

func appendVector(b, content []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(len(content))), content...)
}
