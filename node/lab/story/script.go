package story

import (
	"fmt"
	"slices"
	"strings"
)

// Step prefixes. A step without one must succeed.
const (
	mustFail = "! "
	mayFail  = "? "
)

// timing starts every comment that warns of a timing-dependent outcome.
const timing = "Timing "

// Doubts returns the line numbers of a story's timing warnings, counting from 1. If there are none, a replay leaves
// every node with the same vehicles as the original session.
func Doubts(story string) (lines []int) {
	for i, line := range strings.Split(story, "\n") {
		if strings.HasPrefix(line, "# "+timing) {
			lines = append(lines, i+1)
		}
	}
	return lines
}

// A script accumulates a story's text.
type script struct {
	strings.Builder
	newNodes, newFlags, newDataFlag string // arguments of the pending "start" command
}

// addToStart adds node to the pending "start" command, so that consecutive starts share one line.
func (s *script) addToStart(node, flags, dataFlag string) {
	if dataFlag != s.newDataFlag {
		s.writeStart() // flags apply to every node on the line
	}
	s.newNodes += " " + node
	s.newFlags += flags
	s.newDataFlag = dataFlag
}

// writeStart flushes the pending "start" command, if any.
func (s *script) writeStart() {
	if s.newNodes != "" {
		s.WriteString("start" + s.newNodes + dedupFlags(s.newFlags) + s.newDataFlag + "\n")
		s.newNodes = ""
		s.newFlags = ""
	}
}

// dedupFlags keeps the last occurrence of each flag, which is the one that takes effect. Duplicates arise because every
// bootstrap attempt records the initial settings, and nodes that start together may each bootstrap.
func dedupFlags(flags string) (unique string) {
	for _, flag := range slices.Backward(strings.Split(flags, " --")[1:]) {
		name, _, _ := strings.Cut(flag, " ")
		if !strings.Contains(unique, " --"+name+" ") {
			unique = " --" + flag + unique
		}
	}
	return unique
}

// writeStep writes a command followed by its expected output.
func (s *script) writeStep(step string, expected ...string) {
	s.writeStart()
	s.WriteString(step + "\n")
	for _, line := range expected {
		s.WriteString("   " + line + "\n")
	}
}

// beginParagraph ensures a blank line, then writes remark, if any, as a comment.
func (s *script) beginParagraph(remark string) {
	s.writeStart()
	if !strings.HasSuffix(s.String(), "\n\n") {
		s.WriteString("\n")
	}
	if remark != "" {
		s.WriteString("# " + remark + "\n")
	}
}

// writeDoubt writes a warning for [Doubts] to find. format completes a sentence that starts with "Timing".
func (s *script) writeDoubt(format string, args ...any) {
	s.beginParagraph(timing + fmt.Sprintf(format, args...))
}
