//go:build long

package e2e

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"image"
	"image/color"
	"image/png"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

var picture = flag.Bool("picture", false, "take the pictures of the live page in docs/page.md again")

// docs/page.md must show same-sized screenshots of the live page in both themes. After changing how the page looks,
// retake them with this command, which starts three real nodes and Chromium:
//
//	go test -tags long -run TestManualShowsPage ./cmd/internal/e2e -picture
func TestManualShowsPage(t *testing.T) {
	t.Parallel()
	if *picture {
		takePictures(t)
	}
	manual := readRepoFile(t, "docs/page.md")
	var sizes []image.Point
	for _, theme := range []string{"dark", "light"} {
		file := "page-" + theme + ".png"
		img, err := png.Decode(strings.NewReader(readRepoFile(t, "docs/"+file)))
		if err != nil {
			t.Fatalf("decoding docs/%s as a PNG: %v", file, err)
		}
		sizes = append(sizes, img.Bounds().Size())
		if !strings.Contains(manual, `"`+file+`"`) {
			t.Errorf("docs/page.md does not show %s", file)
		}
	}
	if sizes[0] != sizes[1] {
		t.Errorf("the sizes of the pictures are %v", sizes)
	}
}

func takePictures(t *testing.T) {
	browser := startBrowser(t)
	nodes := startPageNodes(t, "crdt", "larry", "gary", "harry")
	p := openTab(t, browser, nodes[0])
	p.do(chromedp.EmulateViewport(1200, 750, chromedp.EmulateScale(1.5)))
	for _, x := range []struct{ node, line, seen string }{
		{"larry", `gate 1 enter "ABC 123"`, "observer.node('harry').vehicles.length === 1"},
		{"harry", "gate 2 move gary", "observer.gates()[1] === 'gary'"},
		{"harry", "gate 3 move harry", "observer.gates()[2] === 'harry'"},
		{"gary", `gate 2 enter "KLM 42"`, "observer.node('larry').vehicles.length === 2"},
		// The remaining steps run back to back, before failure detection notices the partition.
		{"harry", "partition larry | gary harry", "true"},
		{"harry", `gate 3 enter "ZEBRA 7"`, "true"},
		{"larry", `gate 1 enter "THX 1138"`, "observer.node('larry').vehicles.length === 3 && observer.node('gary').vehicles.length === 3"},
	} {
		evaluate[any](p, fmt.Sprintf("parking.prompt.run(%q, %q)", x.node, x.line))
		p.await(x.node+"> "+x.line, x.seen)
	}
	evaluate[any](p, "parking.zoom = 1.5")
	p.await("the last lost message is in view", "parking.position - parking.history.drops.at(-1).x > 45")
	// Freeze the page, so that both screenshots show the same moment.
	evaluate[any](p, "now = Date.now(), Date.now = () => now, parking.add = parking.frame = () => 0")
	shots := make(map[string][]byte)
	for _, theme := range []string{"dark", "light"} {
		p.setTheme(theme)
		evaluate[any](p, "parking.render()")
		shot, err := chromedp.Run(p.ctx, chromedp.CaptureScreenshot())
		if err != nil {
			t.Fatal(err)
		}
		shots[theme] = shot
	}
	for theme, shot := range shots {
		if err := os.WriteFile("docs/page-"+theme+".png", shrink(t, shot), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// shrink reduces a screenshot to its 256 most frequent colours, which makes the file much smaller.
func shrink(t *testing.T, screenshot []byte) []byte {
	t.Helper()
	img, err := png.Decode(bytes.NewReader(screenshot))
	if err != nil {
		t.Fatal(err)
	}
	counts, size := make(map[color.Color]int), img.Bounds()
	for y := range size.Dy() {
		for x := range size.Dx() {
			counts[img.At(x, y)]++
		}
	}
	colours := slices.SortedFunc(maps.Keys(counts), func(a, b color.Color) int { return cmp.Compare(counts[b], counts[a]) })
	small := image.NewPaletted(size, colours[:min(256, len(colours))])
	nearest := make(map[color.Color]uint8)
	for _, c := range colours {
		nearest[c] = uint8(small.Palette.Index(c))
	}
	for y := range size.Dy() {
		for x := range size.Dx() {
			small.SetColorIndex(x, y, nearest[img.At(x, y)])
		}
	}
	var out bytes.Buffer
	if err := (&png.Encoder{CompressionLevel: png.BestCompression}).Encode(&out, small); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}
