package prompt

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"parking/node/testkit"

	"github.com/mattn/go-runewidth"
)

// A terminal moves a wide character to the next row if only one column is left. After any edit, the prompt must wrap
// the line exactly as the terminal would wrap the same text printed in one go.
func TestWideCharactersAtTheEdge(t *testing.T) {
	seed := testkit.Seed(t)
	random := rand.New(rand.NewPCG(seed, 0))
	const cols = 17
	s := startHelper(t, 12, cols, "")
	var line []rune
	at := 0
	for range 80 {
		switch n := random.IntN(10); {
		case n < 6 && len(line) < 60:
			typed := []rune([]string{"京", "z", "東京都", "zß", "é京"}[random.IntN(5)])
			s.send(string(typed))
			line = slices.Insert(line, at, typed...)
			at += len(typed)
		case n == 6 && at > 0:
			s.send("\x7f")
			at--
			line = slices.Delete(line, at, at+1)
		case n == 7:
			s.send("\x01")
			at = 0
		case n == 8:
			s.send("\x05")
			at = len(line)
		case at > 0:
			s.send(left)
			at--
		}
		next := "x" // the character under the cursor
		if at < len(line) {
			next = string(line[at])
		}
		x, y := placeOf("larry> "+string(line[:at]), next, cols)
		want := newVT(12, cols)
		want.write([]byte("larry> " + string(line)))
		s.waitRows(want.allRows()...)
		s.wait(fmt.Sprintf("cursor at %d,%d", x, y), func() bool { return s.vt.x == x && s.vt.y == y && !s.vt.hidden })
	}
	s.order("event meanwhile")
	s.wait("event above the line", func() bool { return strings.HasPrefix(strings.Join(s.vt.allRows(), "\n"), "meanwhile\nlarry> ") })
	s.send("\r")
	s.waitReport("exec " + string(line))
}

// placeOf prints text and then next on an emulated terminal, and returns the column and row where next begins.
func placeOf(text, next string, cols int) (x, y int) {
	v := newVT(12, cols)
	v.write([]byte(text + next))
	if v.wrapNext {
		v.x = cols
	}
	return v.x - runewidth.StringWidth(next), v.y
}

// The menu and the selected entry must start in the right column after wide characters, and the line must survive a resize.
func TestMenuBehindWideCharacters(t *testing.T) {
	s := startHelper(t, 12, 40, "")
	wide := strings.Repeat("東京", 7) // leaves one column free in the first row
	s.send("say " + wide + "東京 ga")
	s.waitRows("larry> say "+wide, "東京 ga", "        gate   one gate", "        gates  all gates")
	s.send("\t\t\t")
	s.waitRows("larry> say "+wide, "東京 gates", "          gate   one gate", "         >gates  all gates")
	s.waitRow("東京 gates", 10)
	s.send("\x01")
	s.waitRows("larry> say "+wide, "東京 gates")
	s.waitRow("larry> say "+wide, 7)
	s.resize(12, 80)
	s.waitRows("larry> say " + wide + "東京 gates")
	s.waitRow("larry> say "+wide+"東京 gates", 7)
	s.send("\r")
	s.waitReport("exec say " + wide + "東京 gates")
}

// An emoji with a variation selector is two columns wide, both in the menu and on the input line.
func TestMenuAlignsEmoji(t *testing.T) {
	s := startHelper(t, 12, 40, "")
	s.send("like ")
	s.send("\t")
	s.waitRows("larry> like I❤NY", "            >I❤NY  a heart", "             1st   a keycap", "             none   no emoji")
	s.waitRow("larry> like I❤NY", len("larry> like I<3NY"))
	s.send("\r")
	s.waitReport("exec like I❤\ufe0fNY")
}
