// Package event is the one place where a node announces what happens on it.
//
// The code that causes an event emits it on a [Bus] and does not know the listeners. The history, the metrics and
// the prompts listen, and do not know which code emits.
//
// A function that is attached to a [Topic] runs at once, in the goroutine that emits the event.
package event

import (
	"fmt"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"

	"parking/lot"
	"parking/node/core/wait"
)

// A Bus has a topic for each type of event. Other packages can add types of their own: see [On].
type Bus struct {
	Member        Topic[MemberChanged] // from cluster.View.refresh; signalMember passes it on to the gates
	Gate          Topic[Gate]
	Command       Topic[Command]
	Refusal       Topic[Refusal]
	Split         Topic[Split]
	Notices       Topic[Notice]
	ClusterJoined Topic[ClusterJoined]
	Leaving       Topic[Leaving]
	End           Topic[End]
	Fault         Topic[Fault]
	Typed         Topic[Typed]

	Sent      Topic[Sent]
	Merged    Topic[Merged]
	Applied   Topic[Applied] // from replica.Store.announceStep; news.Feed.publishApplied passes it on to the prompts
	Announced Topic[Announced]
	Pulled    Topic[Pulled]
	Rejected  Topic[Rejected]

	Changed     wait.Signal // wakes its waiters after each change to the lot, the gates or the members
	SiteChanged wait.Signal // wakes gates.Controller.Run and others after each change to settings, gate claims or members

	Self  lot.Host // the node that announces the events
	ready atomic.Bool

	// A sync.Map would do, but each package that can reach a Bus would compile its generic code again.
	mu          sync.Mutex
	otherTopics map[reflect.Type]any // the topics that On has made, by the type of their events
	noticeKeys  map[string]bool      // the keys with which NoticeOnce was called
}

// NewBus returns the bus of a node.
func NewBus(self lot.Host) *Bus {
	b := &Bus{Self: self}
	b.Member.Attach(b.signalMember)
	b.Applied.Attach(b.signalApplied)
	return b
}

func (b *Bus) signalMember(MemberChanged) {
	b.Changed.Send()
	b.SiteChanged.Send()
}

func (b *Bus) signalApplied(a Applied) {
	b.Changed.Send()
	changesSite := func(c lot.Change) bool { return c.Kind == lot.SettingChanged || c.Kind == lot.Claimed }
	if a.Whole || slices.ContainsFunc(a.Changes, changesSite) {
		b.SiteChanged.Send()
	}
}

// SetReady records that the node has joined its cluster.
func (b *Bus) SetReady() { b.ready.Store(true) }

// IsReady reports whether SetReady was called.
func (b *Bus) IsReady() bool { return b.ready.Load() }

// Notice announces a line of text for people.
func (b *Bus) Notice(format string, args ...any) {
	b.Notices.Emit(Notice{fmt.Sprintf(format, args...)})
}

// NoticeOnce does the same as Notice, unless it was called with the same key before.
func (b *Bus) NoticeOnce(key, format string, args ...any) {
	b.mu.Lock()
	if b.noticeKeys == nil {
		b.noticeKeys = make(map[string]bool)
	}
	known := b.noticeKeys[key]
	b.noticeKeys[key] = true
	b.mu.Unlock()
	if !known {
		b.Notice(format, args...)
	}
}

// A Topic passes events of one type to the functions that are attached to it. The zero value
// is ready to use, and all methods are safe for concurrent use.
type Topic[E any] struct {
	attached listeners // each is a func(E)
}

// On returns the topic for events of type E, which another package has defined. The first call makes the topic.
// For Fault and Typed, On returns the field of the bus.
func On[E any](b *Bus) *Topic[E] {
	for _, field := range []any{&b.Fault, &b.Typed} {
		if topic, ok := field.(*Topic[E]); ok {
			return topic
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.otherTopics == nil {
		b.otherTopics = make(map[reflect.Type]any)
	}
	key := reflect.TypeFor[E]()
	topic, ok := b.otherTopics[key].(*Topic[E])
	if !ok {
		topic = new(Topic[E])
		b.otherTopics[key] = topic
	}
	return topic
}

// Emit calls the attached functions in the order in which they were attached.
func (t *Topic[E]) Emit(e E) {
	fillDeprecated(&e)
	for _, f := range t.attached.all() {
		(*f).(func(E))(e)
	}
}

// HasListeners reports whether any function is attached. If not, callers need not prepare an event.
func (t *Topic[E]) HasListeners() bool { return len(t.attached.all()) > 0 }

// Attach makes Emit call f with each event, until the caller calls detach. Several goroutines may call f at
// once, often while they hold a lock of the node. So f must return quickly and must not call the node. A call of f
// may still be running when detach returns.
func (t *Topic[E]) Attach(f func(E)) (detach func()) { return t.attached.add(f) }

// listeners holds the functions of a Topic. It has no type parameter, because each package that can reach a Bus
// compiles the generic code of all its topics again.
type listeners struct {
	mu   sync.Mutex             // held while add or remove replaces the slice
	list atomic.Pointer[[]*any] // never changes in place, because Emit reads the slice without the lock
}

func (l *listeners) all() []*any {
	if list := l.list.Load(); list != nil {
		return *list
	}
	return nil
}

func (l *listeners) add(f any) (remove func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.list.Store(new(append(slices.Clone(l.all()), &f)))
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.list.Store(new(slices.DeleteFunc(slices.Clone(l.all()), func(o *any) bool { return o == &f })))
	}
}
