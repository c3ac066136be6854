package disk

import (
	"io/fs"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
)

// sectorSize is the number of bytes that a disk writes either completely or not at all.
const sectorSize = 512

// Memory is a simulated disk, for tests and for nodes in a browser tab. Like a real disk, it forgets in a power cut what
// was not synced. The zero Memory is empty.
type Memory struct {
	// BeforeSync, if it is not nil, runs at the beginning of each sync. It may sleep, or make the sync fail.
	BeforeSync func() error

	mu      sync.Mutex
	files   map[string]*memoryFile
	removed map[string]*memoryFile // the files that a power cut may bring back
}

// A memoryFile is a File of a Memory.
type memoryFile struct {
	disk    *Memory
	name    string
	cached  []byte       // what a process reads
	durable []byte       // what is on the disk for certain
	dirty   map[int]bool // the numbers of the sectors that the next sync will store
}

// String implements FS.
func (*Memory) String() string { return "the simulated disk" }

// Names implements FS.
func (m *Memory) Names() ([]string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Sorted(maps.Keys(m.files)), nil
}

// Read implements FS.
func (m *Memory) Read(name string) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.files[name] == nil {
		return nil, fs.ErrNotExist
	}
	return slices.Clone(m.files[name].cached), nil
}

// Open implements FS.
func (m *Memory) Open(name string) (File, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.files == nil {
		m.files = make(map[string]*memoryFile)
	}
	if m.files[name] == nil {
		m.files[name] = &memoryFile{disk: m, name: name, dirty: make(map[int]bool)}
	}
	m.removed = make(map[string]*memoryFile) // a real Open syncs the directory
	return m.files[name], nil
}

// Remove implements FS.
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

// AfterKill returns the disk as the next process finds it if the present process dies now. Later writes to m do not
// change the result.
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

// AfterPowerCut returns the disk as the next process finds it if the power fails now. The operating system writes in
// any order, so AfterPowerCut decides at random whether each unsynced sector survives, and whether each removed file
// comes back.
func (m *Memory) AfterPowerCut(r *rand.Rand) *Memory {
	next := m.AfterKill()
	survivalRate := max(0, 2*r.Float64()-1) // half of the power cuts keep nothing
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

// overwrite copies b into a file's content at an offset, and returns the content, which may have grown.
func overwrite(content, b []byte, offset int) []byte {
	content = append(content, make([]byte, max(0, offset+len(b)-len(content)))...)
	copy(content[offset:], b)
	return content
}

// writeBack writes a sector from the cache to the disk.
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

// Sync implements File. If it fails, it forgets which sectors have changed, as Linux does. So a second sync succeeds,
// although these sectors are not on the disk.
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
