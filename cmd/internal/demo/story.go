package demo

import (
	"bufio"
	"fmt"
	"io"
	"regexp"

	"parking/lot/phrase"
	"parking/node/lab/story"
	"parking/repl"
	"parking/repl/safefile"
	"parking/repl/settings"
)

// storyHeader recognizes a story by its first line.
var storyHeader = regexp.MustCompile("^" + phrase.StoryTitle + `\d+ [A-Z][a-z]+ \d{4}, \d\d:\d\d UTC\r?\n`)

func isStory(r io.Reader) bool { return storyHeader.MatchReader(bufio.NewReader(r)) }

// SaveStory writes a story, the session that replays a cluster's history, to path. It refuses to overwrite anything but
// another story. The user may have edited that one, so it keeps a backup and says so on remarks.
func SaveStory(env settings.Env, path, text string, remarks io.Writer) error {
	path, err := env.ExpandHome(path)
	if err != nil {
		return err
	}
	err = safefile.Check(path, "a story", isStory)
	if err == nil {
		var note string
		if note, err = safefile.ReplaceWithBackup(path, []byte(text), 0o644); note != "" {
			fmt.Fprintln(remarks, note)
		}
	}
	if err != nil {
		return fmt.Errorf("cannot write %s: %w", path, safefile.Cause(err))
	}
	return nil
}

// WarnOfTiming prints a warning if the story's comments flag any outcome as timing-dependent.
func WarnOfTiming(w io.Writer, text string) {
	if doubts := story.Doubts(text); len(doubts) > 0 {
		fmt.Fprintf(w, "warning: timing can affect %s, so a replay may differ from your session; "+
			"see the story's comments, starting at line %d\n", repl.Count(len(doubts), "outcome"), doubts[0])
	}
}
