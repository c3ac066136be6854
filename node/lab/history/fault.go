package history

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"parking/lot"
)

// typedPrefix begins the Text of a record from TypedFault.
const typedPrefix = extensionPrefix + "typed "

// TypedFault returns the record of a command that injects the fault id, or that heals links if id is 0.
func TypedFault(self lot.Host, id uint64, command string) Record {
	return Record{Kind: Member, Host: self, Text: fmt.Sprintf("%s%d %s", typedPrefix, id, command)}
}

// TypedFaultIn returns the fault and the command in a record from TypedFault. ok is false if the log has truncated the
// command.
func TypedFaultIn(r *Record) (id uint64, command string, ok bool) {
	text, isTyped := strings.CutPrefix(r.Text, typedPrefix)
	number, command, _ := strings.Cut(text, " ")
	id, err := strconv.ParseUint(number, 10, 64)
	mayBeTruncated := len(r.Text) >= maxText
	ok = r.Kind == Member && isTyped && err == nil && !mayBeTruncated
	return id, command, ok
}

// A Fault says what a fault does, as far as the text in its record shows. This text looks like the command that
// injects the fault. But for partition and isolate, it also lists all other nodes, or only their number if there are
// many.
type Fault struct {
	Name     string   // the name of the command: partition, isolate, link or pause
	Target   string   // the first argument of the command
	Sides    []string // the names of the nodes on each side, separated by spaces
	Unnamed  int      // the number of sides whose nodes the description does not name
	IsCut    bool     // the fault stops all messages between the sides
	IsSlow   bool     // the fault delays or loses data of streams
	IsOneWay bool     // the fault only affects messages from the first side to the second one
	IsKept   bool     // the fault also affects the later processes of its nodes
}

// ReadFault reads the text of a record of the kind FaultBegan.
func ReadFault(text string) Fault {
	text, isKept := strings.CutSuffix(text, " --keep")
	name, args, _ := strings.Cut(text, " ")
	target, effect, _ := strings.Cut(args, " ")
	f := Fault{Name: name, Target: target, IsCut: true, IsKept: isKept}
	switch name {
	case "pause", "isolate":
		f.Sides = []string{target}
		f.Unnamed = 1
	case "link":
		f.IsOneWay = !strings.Contains(target, "<>")
		f.Sides = strings.Split(strings.Replace(target, "<>", ">", 1), ">")
		f.IsCut = strings.Contains(effect, "cut") || strings.Contains(effect, "drop 100%")
		streamEffect := strings.Replace(effect, "drop pushes", "", 1)
		f.IsSlow = strings.Contains(effect, "delay") || strings.Contains(streamEffect, "drop")
	default:
		all := strings.Split(args, " | ")
		f.Sides = slices.DeleteFunc(slices.Clone(all), func(side string) bool { return strings.HasSuffix(side, " more") })
		f.Unnamed = len(all) - len(f.Sides)
	}
	return f
}

// Separates reports whether the two nodes are on different sides of the fault.
func (f Fault) Separates(a, b string) bool {
	sideOf := func(node string) int { // -1 if the fault does not name the node
		return slices.IndexFunc(f.Sides, func(side string) bool { return slices.Contains(strings.Fields(side), node) })
	}
	i, j := sideOf(a), sideOf(b)
	if i == j {
		return false
	}
	bothNamed := i >= 0 && j >= 0
	return bothNamed || f.Unnamed > 0
}
