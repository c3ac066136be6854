package story

import (
	"fmt"
	"slices"
	"strings"
)

// What a step expects of its command. The default is success.
const (
	mustFail = "! "
	mayFail  = "? "
)

// timing begins each comment about an outcome that need not repeat.
const timing = "Timing "

// Doubts returns the numbers of the lines in which a story says that timing decides an outcome. A story without such
// lines ends with the same vehicles at each node as its session.
func Doubts(story string) (lines []int) {
	for i, line := range strings.Split(story, "\n") {
		if strings.HasPrefix(line, "# "+timing) {
			lines = append(lines, i+1)
		}
	}
	return lines
}

// A script is the text of a story.
type script struct {
	strings.Builder
	newNodes, newFlags, newDataFlag string // the arguments of the next start command, which writeStart will write
}

// addToStart adds a node to the next start command, so that nodes which start one after the other share a command.
func (s *script) addToStart(node, flags, dataFlag string) {
	if dataFlag != s.newDataFlag {
		s.writeStart() // the nodes of one command have the same flags
	}
	s.newNodes += " " + node
	s.newFlags += flags
	s.newDataFlag = dataFlag
}

// writeStart writes a start command for the nodes that have started since the last step.
func (s *script) writeStart() {
	if s.newNodes != "" {
		s.WriteString("start" + s.newNodes + dedupFlags(s.newFlags) + s.newDataFlag + "\n")
		s.newNodes = ""
		s.newFlags = ""
	}
}

// dedupFlags keeps only the last of the flags with the same name, which is the one that counts. A process records the
// settings each time it tries to open a lot, and nodes that start together may each open one.
func dedupFlags(flags string) (unique string) {
	for _, flag := range slices.Backward(strings.Split(flags, " --")[1:]) {
		name, _, _ := strings.Cut(flag, " ")
		if !strings.Contains(unique, " --"+name+" ") {
			unique = " --" + flag + unique
		}
	}
	return unique
}

// writeStep writes a step, and what its answer must contain.
func (s *script) writeStep(step string, expected ...string) {
	s.writeStart()
	s.WriteString(step + "\n")
	for _, line := range expected {
		s.WriteString("   " + line + "\n")
	}
}

// beginParagraph begins a new paragraph. If the remark is not empty, the paragraph begins with it.
func (s *script) beginParagraph(remark string) {
	s.writeStart()
	if !strings.HasSuffix(s.String(), "\n\n") {
		s.WriteString("\n")
	}
	if remark != "" {
		s.WriteString("# " + remark + "\n")
	}
}

// writeDoubt writes a comment that Doubts finds. The text continues the word "Timing".
func (s *script) writeDoubt(format string, args ...any) {
	s.beginParagraph(timing + fmt.Sprintf(format, args...))
}
