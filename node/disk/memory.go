package disk

import (
	"io/fs"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
)

// sectorSize is the largest write that a disk is assumed to perform atomically.
const sectorSize = 512

// Memory is an in-memory [FS] for tests and for nodes that run in a browser tab. It models the page cache, so it can
// simulate losing unsynced writes in a power failure. The zero value is an empty disk.
type Memory struct {
	// BeforeSync, if non-nil, is called at the start of each sync. It can sleep to simulate a slow disk, or return an
	// error to fail the sync.
	BeforeSync func() error

	mu      sync.Mutex
	files   map[string]*memoryFile
	removed map[string]*memoryFile // unsynced deletions, which a power failure may undo
}

type memoryFile struct {
	disk    *Memory
	name    string
	cached  []byte       // contents as seen through the page cache
	durable []byte       // contents guaranteed to survive a power failure
	dirty   map[int]bool // sectors written since the last sync
}

// String returns a description to use in messages in place of a path.
func (*Memory) String() string { return "the simulated disk" }

// Names implements [FS].
func (m *Memory) Names() ([]string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Sorted(maps.Keys(m.files)), nil
}

// Read implements [FS]. It returns a copy that includes unsynced writes.
func (m *Memory) Read(name string) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.files[name] == nil {
		return nil, fs.ErrNotExist
	}
	return slices.Clone(m.files[name].cached), nil
}

// Open implements [FS].
func (m *Memory) Open(name string) (File, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.files == nil {
		m.files = make(map[string]*memoryFile)
	}
	if m.files[name] == nil {
		m.files[name] = &memoryFile{disk: m, name: name, dirty: make(map[int]bool)}
	}
	m.removed = make(map[string]*memoryFile) // Dir.Open syncs the directory, which makes deletions durable
	return m.files[name], nil
}

// Remove implements [FS]. Until the next Open, [Memory.AfterPowerCut] may bring the file back.
func (m *Memory) Remove(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.files[name] == nil {
		return fs.ErrNotExist
	}
	m.removed[name] = m.files[name]
	delete(m.files, name)
	return nil
}

// AfterKill returns an independent copy of the disk as it would be if the process were killed now. Unsynced writes are
// still visible, but are not yet durable.
func (m *Memory) AfterKill() *Memory {
	m.mu.Lock()
	defer m.mu.Unlock()
	next := &Memory{BeforeSync: m.BeforeSync}
	clone := func(files map[string]*memoryFile) map[string]*memoryFile {
		clones := make(map[string]*memoryFile)
		for name, f := range files {
			clones[name] = &memoryFile{next, name, slices.Clone(f.cached), slices.Clone(f.durable), maps.Clone(f.dirty)}
		}
		return clones
	}
	next.files = clone(m.files)
	next.removed = clone(m.removed)
	return next
}

// AfterPowerCut returns a copy of the disk as it might be if the power failed now. A kernel can write dirty pages back
// in any order, so r decides separately whether each unsynced sector or deletion survives.
func (m *Memory) AfterPowerCut(r *rand.Rand) *Memory {
	next := m.AfterKill()
	survivalRate := max(0, 2*r.Float64()-1) // half of all power failures lose every unsynced change
	for _, name := range slices.Sorted(maps.Keys(next.removed)) {
		if r.Float64() >= survivalRate {
			next.files[name] = next.removed[name]
		}
	}
	clear(next.removed)
	for _, name := range slices.Sorted(maps.Keys(next.files)) {
		f := next.files[name]
		for _, sector := range slices.Sorted(maps.Keys(f.dirty)) {
			if r.Float64() < survivalRate {
				f.writeBack(sector)
			}
		}
		f.cached = slices.Clone(f.durable)
		clear(f.dirty)
	}
	return next
}

// overwrite copies b into content at offset, growing content if necessary.
func overwrite(content, b []byte, offset int) []byte {
	content = append(content, make([]byte, max(0, offset+len(b)-len(content)))...)
	copy(content[offset:], b)
	return content
}

func (f *memoryFile) writeBack(sector int) {
	start := sector * sectorSize
	f.durable = overwrite(f.durable, f.cached[start:min(start+sectorSize, len(f.cached))], start)
}

func (f *memoryFile) WriteAt(b []byte, offset int64) (int, error) {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	f.cached = overwrite(f.cached, b, int(offset))
	for sector := int(offset) / sectorSize; sector*sectorSize < int(offset)+len(b); sector++ {
		f.dirty[sector] = true
	}
	return len(b), nil
}

// Sync marks dirty sectors clean even if it fails, as Linux does. A retry then succeeds without making them durable.
func (f *memoryFile) Sync() (err error) {
	if f.disk.BeforeSync != nil {
		err = f.disk.BeforeSync()
	}
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	for sector := range f.dirty {
		if err == nil {
			f.writeBack(sector)
		}
	}
	clear(f.dirty)
	return err
}

func (f *memoryFile) Check() error {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	if f.disk.files[f.name] != f {
		return errGone
	}
	return nil
}

func (*memoryFile) Close() error { return nil }
