package session

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fatih/color"
	"github.com/jedib0t/go-pretty/v6/text"

	"parking/repl"
)

func TestPictureShowsColours(t *testing.T) {
	prompt, bold := paintNode("larry", "larry> "), color.New(color.Bold)
	bold.EnableColor()
	got := string(renderSVG("a <b>", prompt+"read "+bold.Sprint("bold")+" plain\n\n\x1b[1m&\x1b[0m \x1b[38;5;208mo\x1b[m.\n"))
	for _, want := range []string{
		`<title>a &lt;b&gt;</title>`,
		`<tspan fill="` + indexedColor(int(repl.NodeColor("larry"))) + `">larry&gt; </tspan>read <tspan font-weight="bold">bold</tspan> plain</text>`,
		`<tspan font-weight="bold">&amp;</tspan> <tspan fill="#ff8700">o</tspan>.</text>`,
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no %s in\n%s", want, got)
		}
	}
}

func TestPictureWidth(t *testing.T) {
	rows, width := wrapColored(strings.Repeat("x", columns+1) + "\nü語\n")
	if len(rows) != 3 || width != columns || rows[1][0].text != "x" || rows[2][0].text != "ü語" {
		t.Errorf("%d columns, rows %v", width, rows)
	}
	if _, width := wrapColored("語語\nxyz\n"); width != 4 {
		t.Errorf("two wide characters are %d columns wide", width)
	}
}

func TestPictureIsolatesRightToLeftPlates(t *testing.T) {
	for _, want := range []string{ // | stands for a left-to-right mark
		" אבג|   1|   larry",
		" أ ب ج 123|   1|   larry",
		"\x1b[36mlarry> \x1b[0mtrack_entry אבג| 1",
		"larry> \x1b[1mtrack_entry \"אב 12|\" 1\x1b[22m",
		`larry> track_entry("אב|", 1) # why`,
		`larry> gate 1 enter "אב 12"`,
		"larry> await vehicle אבג| 5s",
		"\x1b[1mהרכב  נכנס בשער 3\x1b[22m", // commentary
		" ABC   1   larry",
	} {
		line := strings.ReplaceAll(want, "|", "")
		rows, width := wrapColored(line)

		got := ""
		for _, s := range rows[0] {
			got += strings.ReplaceAll(s.text, "\u200e", "|")
		}
		if want := text.StripEscape(want); got != want {
			t.Errorf("drawing %q: got %q, want %q", line, got, want)
		}
		if want := text.StringWidthWithoutEscSequences(line); width != want {
			t.Errorf("drawing %q: got %d columns, want %d", line, width, want)
		}
	}
}

func TestIndexedColours(t *testing.T) {
	for i, want := range map[int]string{-1: "", 15: "", 16: "#000000", 21: "#0000ff", 231: "#ffffff", 232: "#080808", 255: "#eeeeee", 256: ""} {
		if got := indexedColor(i); got != want {
			t.Errorf("colour %d is %q, want %q", i, got, want)
		}
	}
}

func TestPictureIsLimited(t *testing.T) {
	var r Recording
	for _, s := range []string{"\x1b[31mfirst", strings.Repeat("x", maxSVGText), "small enough\n", "the end\n"} {
		r.texts = append(r.texts, timedText{text: s})
	}
	if got := string(r.renderImage()); !strings.Contains(got, ">first</text>\n") || !strings.Contains(got, ">... (the rest is too long for a picture)</text>\n</g>") {
		t.Errorf("it shows %s", got)
	}
}

func TestPictureReplacesOlderOne(t *testing.T) {
	old := string(renderSVG("T", "old"))
	dir := t.TempDir()
	file, link := filepath.Join(dir, "x.svg"), filepath.Join(dir, "link.svg")
	if err := errors.Join(os.WriteFile(file, []byte(old), 0o600), os.Chmod(file, 0o604), os.Symlink(file, link)); err != nil {
		t.Fatal(err)
	}
	for _, passed := range []bool{false, true} {
		rec, err := Record(RecordConfig{Path: link})
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintln(rec, "new")
		if b, err := os.ReadFile(file); string(b) != old {
			t.Errorf("before its end the file is %q, %v", b, err)
		}
		if err := rec.Close(passed); (err == nil) != passed {
			t.Errorf("passed is %v, the error %v", passed, err)
		}
		b, err := os.ReadFile(file)
		if strings.Contains(string(b), "new</text>") != passed || (string(b) == old) == passed {
			t.Errorf("passed is %v, the file %q, %v", passed, b, err)
		}
	}
	if info, err := os.Lstat(file); err != nil || info.Mode() != 0o604 {
		t.Errorf("its mode is %v, %v", info.Mode(), err)
	}
	if info, err := os.Lstat(link); err != nil || info.Mode().Type() != os.ModeSymlink {
		t.Errorf("the link is %v, %v", info.Mode(), err)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != 2 {
		t.Errorf("there are %v, %v", left, err)
	}
}

func TestRecordReplacesOnlyRecordings(t *testing.T) {
	glance, err := os.ReadFile("../../../docs/glance.svg")
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]bool{
		"":             true,
		string(glance): true,
		`{"version":2,"width":100,"height":30,"timestamp":1,"title":"T","env":{}}` + "\n": true,
		`{"version": 2, "width": 80, "height": 24, "timestamp": 1, "env": {}}` + "\n":     false, // written by asciinema, not parking
		"<svg xmlns=\"http://www.w3.org/2000/svg\"><path/></svg>":                         false,
		"Dear Harry": false,
	} {
		file := filepath.Join(t.TempDir(), "x.cast")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		r, err := Record(RecordConfig{Path: file})
		const refusal = "x.cast: the file exists and is not a recording; choose another name, or delete the file"
		switch {
		case want && err != nil:
			t.Errorf("Record over a file containing %.80q: got error %v, want success", text, err)
		case !want && err == nil:
			t.Errorf("Record over a file containing %.80q succeeded, want an error ending in %q", text, refusal)
		case !want && !strings.HasSuffix(err.Error(), refusal):
			t.Errorf("Record over a file containing %.80q: got error %q, want suffix %q", text, err, refusal)
		}
		if err == nil {
			err = r.Close(true)
		}
		if now, readErr := os.ReadFile(file); (string(now) == text) == want || readErr != nil {
			t.Errorf("%.80q is now %.80q, %v, %v", text, now, err, readErr)
		}
	}
}

func FuzzRender(f *testing.F) {
	f.Add("\x1b[1;36ma\x1b[0m\x1b[38;5;9m<&\x1b[48;2;1;2;3;4m\x1b[m\x1b[38m\x1b[38;5m\x00\xff\u200d語" + strings.Repeat("語", 60))
	f.Fuzz(func(t *testing.T, text string) {
		for dec := xml.NewDecoder(bytes.NewReader(renderSVG(text, text))); ; {
			_, err := dec.Token()
			if errors.Is(err, io.EOF) {
				return
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	})
}
