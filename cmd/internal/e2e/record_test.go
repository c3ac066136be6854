//go:build long

package e2e

import (
	"bufio"
	"encoding/json"
	"encoding/xml"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"parking/node/testkit"

	"github.com/creack/pty"
)

var colorCodes = regexp.MustCompile(`\x1b\[[0-9;]*m`)

// readCast parses an asciinema recording, and returns its header, its text without colours, and its length in seconds.
func readCast(t *testing.T, path string) (header map[string]any, text string, end float64) {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	lines.Buffer(nil, 1<<20)
	if !lines.Scan() {
		t.Fatal("the recording is empty")
	}
	if err := json.Unmarshal(lines.Bytes(), &header); err != nil {
		t.Fatal(err)
	}
	var all strings.Builder
	for lines.Scan() {
		var e [3]any
		if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
			t.Fatalf("decoding an event of the recording as a JSON array: %v\n%s", err, lines.Text())
		}
		at, isNumber := e[0].(float64)
		data, isText := e[2].(string)
		if !isNumber || !isText || e[1] != "o" || at < end {
			t.Fatalf("after %v comes %s", end, lines.Text())
		}
		end = at
		all.WriteString(data)
	}
	if !strings.Contains(all.String(), "\x1b[") || strings.Contains(strings.ReplaceAll(all.String(), "\r\n", ""), "\n") {
		t.Errorf("without colours, or with bare newlines: %q", all.String())
	}
	return header, colorCodes.ReplaceAllString(strings.ReplaceAll(all.String(), "\r\n", "\n"), ""), end
}

func TestCastMatchesTranscript(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "x.cast")
	d := startDemo(t, "failover", "--record", file)
	transcript := d.awaitExit(t, 0)
	header, text, end := readCast(t, file)
	if text != transcript {
		t.Errorf("the recording shows\n%s\nand not\n%s", text, transcript)
	}
	for name, want := range map[string]any{"version": 2.0, "width": 100.0, "height": 30.0, "title": "Failover: a node dies, and the cluster keeps its state."} {
		if header[name] != want {
			t.Errorf("%s is %v, not %v", name, header[name], want)
		}
	}
	if env, ok := header["env"].(map[string]any); !ok || env["TERM"] == nil || env["SHELL"] == nil || header["timestamp"] == nil {
		t.Errorf("the header is %v", header)
	}
	if steps := strings.Count(transcript, "> "); end < 0.7*float64(steps) {
		t.Errorf("%d commands are over after %v seconds", steps, end)
	}
}

func TestAsciinemaPlaysCast(t *testing.T) {
	t.Parallel()
	probe := exec.Command("asciinema", "--version")
	probe.Env = testkit.Env(t, "LC_ALL=C.UTF-8")
	testkit.NeedsCommand(t, "asciinema", probe)
	dir := t.TempDir()
	file := filepath.Join(dir, "x.cast")
	transcript := startDemo(t, sessionFile(t, "# Short.\nstart larry\nlarry> spaces\n"), "--record", file).awaitExit(t, 0)
	cmd := exec.Command("asciinema", "cat", file)
	cmd.Env = probe.Env
	screen, err := pty.Start(cmd)
	testkit.Needs(t, "a pseudo-terminal", err)
	defer screen.Close()
	out, _ := io.ReadAll(screen) // ignore the EIO that a closed pty returns instead of EOF
	shown := colorCodes.ReplaceAllString(strings.ReplaceAll(string(out), "\r", ""), "")
	if err := cmd.Wait(); err != nil || shown != transcript {
		t.Errorf("asciinema shows, %v,\n%s\nand not\n%s", err, shown, transcript)
	}
}

func TestCastOfFailedSession(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "x.cast")
	d := startDemo(t, sessionFile(t, "start larry\nlarry> spaces\n   7 spaces\n"), "--record", file)
	d.awaitExit(t, 1)
	if _, text, _ := readCast(t, file); !strings.Contains(text, d.stderr.String()) || !strings.HasSuffix(text, ", failed\n") {
		t.Errorf("the recording shows\n%s", text)
	}
	file = filepath.Join(t.TempDir(), "x.cast") // a new file, since an interrupted run never overwrites a recording
	d = startDemo(t, sessionFile(t, waitingSession), "--record", file, "--verbose")
	before := d.readUntil(t, "25s")
	if err := d.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	transcript := before + d.awaitExit(t, 130)
	if _, text, _ := readCast(t, file); text != transcript {
		t.Errorf("the recording shows\n%s\nand not\n%s", text, transcript)
	}
}

// An interrupted run must leave the previous recording intact, even if it stops between two sessions.
func TestInterruptedRunKeepsOldRecording(t *testing.T) {
	t.Parallel()
	short := sessionFile(t, "start larry\nlarry> spaces\n")
	closePipe := func(t *testing.T, d *demoProcess) {
		d.readUntil(t, "100 free")
		d.stdout.Close()
	}
	signalAfter := func(line string, s os.Signal) func(*testing.T, *demoProcess) {
		return func(t *testing.T, d *demoProcess) {
			d.readUntil(t, line)
			if err := d.Process.Signal(s); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, ext := range []string{".cast", ".svg"} {
		good := filepath.Join(t.TempDir(), "good"+ext)
		startDemo(t, short, "--record", good).awaitExit(t, 0)
		old := readRepoFile(t, good)
		for name, c := range map[string]struct {
			args      []string
			interrupt func(*testing.T, *demoProcess)
		}{
			"Ctrl-C":       {[]string{sessionFile(t, waitingSession)}, signalAfter("25s", os.Interrupt)},
			"TERM":         {[]string{short, sessionFile(t, waitingSession)}, signalAfter("100 free", syscall.SIGTERM)},
			"closed pipe":  {slices.Repeat([]string{short}, 100), closePipe},
			"end of input": {[]string{short, "--step"}, func(*testing.T, *demoProcess) {}},
		} {
			t.Run(name+ext, func(t *testing.T) {
				t.Parallel()
				file := filepath.Join(t.TempDir(), "x"+ext)
				if err := os.WriteFile(file, []byte(old), 0o600); err != nil {
					t.Fatal(err)
				}
				d := startDemo(t, append(c.args, "--record", file)...)
				c.interrupt(t, d)
				d.readUntil(t, "")
				const note = "kept the previous recording"
				if err := d.Wait(); err == nil || readRepoFile(t, file) != old || !strings.Contains(d.stderr.String(), note) {
					t.Errorf("the run has ended with %v and %s; the recording is\n%s", err, d.stderr.String(), readRepoFile(t, file))
				}
			})
		}
	}
}

func TestPictureMatchesTranscript(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "x.svg")
	transcript := startDemo(t, sessionFile(t, "# A <picture> & its \"text\".\n\nstart larry\nlarry> gates\n"), "--record", file).awaitExit(t, 0)
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var rows []string
	title := ""
	for dec, in := xml.NewDecoder(f), ""; ; {
		token, err := dec.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		switch token := token.(type) {
		case xml.StartElement:
			if in = token.Name.Local; in == "text" {
				rows = append(rows, "")
			}
		case xml.CharData:
			switch in {
			case "text", "tspan":
				rows[len(rows)-1] += string(token)
			case "title":
				title += string(token)
			}
		case xml.EndElement:
			in = map[string]string{"tspan": "text"}[token.Name.Local]
		}
	}
	if want := `A <picture> & its "text".`; title != want {
		t.Errorf("the title is %q, want %q", title, want)
	}
	if got, want := strings.Join(rows, "\n")+"\n", strings.ReplaceAll(transcript, "\n\n", "\n"); got != want {
		t.Errorf("the recording shows\n%s\nand not\n%s", got, want)
	}
}

func TestInvalidRecordingPath(t *testing.T) {
	t.Parallel()
	const wrongType = `parking: a recording must be a .cast or .svg file, not "x.mp4"; see "parking --help"` + "\n"
	for file, want := range map[string]string{
		filepath.Join(t.TempDir(), "none", "x.cast"): "parking: cannot record: /",
		filepath.Join(t.TempDir(), "none", "x.svg"):  "parking: cannot record: /",
		filepath.Join(t.TempDir(), "x.mp4"):          wrongType,
		t.TempDir() + "/":                            "parking: a recording must be ",
	} {
		code := 1
		if !strings.Contains(want, "cannot record") {
			code = 2 // usage error
		}
		d := startDemo(t, "--record", file)
		if got := d.awaitExit(t, code); got != "" || !strings.HasPrefix(d.stderr.String(), want) || strings.Count(d.stderr.String(), "\n") != 1 {
			t.Errorf("--record %s prints\n%s%s", file, got, d.stderr.String())
		}
	}
}

// oldRecording is the content of a stub file that parking recognizes as a recording, and is therefore willing to overwrite.
const oldRecording = "<svg width=\"9\">\n<title>old</title>\n<style>text{white-space:pre}</style>\n"

func TestFailedSessionKeepsOldPicture(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "x.svg")
	if err := os.WriteFile(file, []byte(oldRecording), 0o644); err != nil {
		t.Fatal(err)
	}
	d := startDemo(t, sessionFile(t, "start larry\nlarry> spaces\n   7 spaces\n"), "--record", file)
	d.awaitExit(t, 1)
	if !strings.HasSuffix(d.stderr.String(), "parking: "+file+": not written because the session failed\n") {
		t.Errorf("stderr has %s", d.stderr.String())
	}
	if b, err := os.ReadFile(file); string(b) != oldRecording {
		t.Errorf("the picture is now %q, %v", b, err)
	}
	if left, err := os.ReadDir(filepath.Dir(file)); len(left) != 1 {
		t.Errorf("the directory of the picture has %v, %v", left, err)
	}
}

// A run that is killed, or whose session is invalid, must not overwrite an existing recording.
func TestKilledSessionKeepsOldRecording(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	cast, picture := filepath.Join(dir, "x.cast"), filepath.Join(dir, "x.svg")
	for _, file := range []string{cast, picture} {
		if err := os.WriteFile(file, []byte(oldRecording), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	startDemo(t, sessionFile(t, "start larry\nlary> read\n"), "--record", cast).awaitExit(t, 1)
	d := startDemo(t, sessionFile(t, waitingSession), "--record", picture)
	nodes := pidsIn(d.readUntil(t, "25s"))
	if err := d.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	for _, pid := range nodes {
		awaitGone(t, pid)
	}
	for _, file := range []string{cast, picture} {
		if b, err := os.ReadFile(file); string(b) != oldRecording {
			t.Errorf("%s is now %q, %v", file, b, err)
		}
	}
}

func TestVerbose(t *testing.T) {
	t.Parallel()
	got := startDemo(t, "failover", "--verbose", "--pace", "1ms").awaitExit(t, 0)
	for _, want := range []string{
		`(?m)^harry  \d\d:\d\d:\d\d\.\d{3}  x larry failed \(.+\) +2 nodes$`,
		`(?m)^gary   \d\d:\d\d:\d\d\.\d{3}  > ABC 123 came by gate 1          larry$`,
		`(?m)^took \d+(\.\d+)?m?s$`,
	} {
		if !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("no %s in\n%s", want, got)
		}
	}
	for line := range strings.Lines(got) {
		if at := regexp.MustCompile(`\d\d:\d\d:\d\d\.\d{3}  [-+x#<>=!] `).FindStringIndex(line); at != nil && at[0] != len("harry  ") {
			t.Errorf("an event begins in the middle of the line %q", line)
		}
	}
}
