package lotfile

import (
	"bytes"
	"embed"
	"encoding/json/v2"
	"fmt"
	"io/fs"
	"iter"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"parking/lot"
)

// exampleLot pins the format of a saved lot. Changing it requires a new format version. It has no checksum, which is
// optional.
//
//go:embed testdata/example.json
var exampleLot string

// releasedLots holds lots that releases saved, named after their commits. Never change these files.
//
//go:embed testdata/releases
var releasedLots embed.FS

func vehiclesOf(s Lot) iter.Seq2[lot.Vehicle, error] {
	return func(yield func(lot.Vehicle, error) bool) {
		for i := 0; i < len(s.Vehicles) && yield(s.Vehicles[i], nil); i++ {
		}
	}
}

func TestLotsOfEarlierReleases(t *testing.T) {
	paths, _ := fs.Glob(releasedLots, "testdata/releases/*") // go:embed guarantees at least one
	for _, path := range paths {
		content, _ := releasedLots.ReadFile(path)
		var want map[string]any
		if err := json.Unmarshal(content, &want); err != nil {
			t.Fatalf("decoding %s: %v", path, err)
		}

		saved, err := Read(path, bytes.NewReader(content))
		if err != nil {
			t.Fatalf("reading %s: %v", path, err)
		}

		var got map[string]any
		encoded, _ := json.Marshal(saved)
		_ = json.Unmarshal(encoded, &got)
		for _, field := range []string{"saved", "ledger", "spaces", "gates", "vehicles"} {
			if !reflect.DeepEqual(got[field], want[field]) {
				t.Errorf("reading %s: got %s %v, want %v", path, field, got[field], want[field])
			}
		}
	}
}

func TestSavedLot(t *testing.T) {
	want, err := Read("x", strings.NewReader(exampleLot))
	if err != nil {
		t.Fatal(err)
	}
	var again strings.Builder
	withChecksum := strings.TrimSuffix(exampleLot, "}\n") + `,"checksum":"17d2222369a3316638d5075cbb807349"}` + "\n"
	if err := want.Write(&again, vehiclesOf(want), MaxSize); err != nil || again.String() != withChecksum {
		t.Errorf("writing the example again: got %v and\n%s\nwant\n%s", err, &again, withChecksum)
	}
	windows, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(strings.ReplaceAll(exampleLot, "\n", "\r\n"))
	if err != nil {
		t.Fatal(err)
	}
	edited := "\n\t" + strings.Replace(exampleLot, `"vehicles":`, `"Vehicles" : `, 1)
	for name, text := range map[string]string{"UTF-16": windows, "a byte-order mark": "\ufeff" + exampleLot, "edits": edited} {
		if got, err := Read("x", strings.NewReader(text)); err != nil || len(got.Vehicles) != 2 || got.Vehicles[1].Plate != want.Vehicles[1].Plate {
			t.Errorf("with %s: %v, %+v", name, err, got)
		}
	}
	for old, c := range map[string]struct{ replacement, want string }{
		`"version":1`:              {`"version":2`, "has format version 2 in line 1, and this program reads version 1"},
		`"version":1,`:             {``, `has an error in line 1: the field "version" is missing; write it as in "version":1`},
		`parking lot`:              {`car park`, "is not a saved lot"},
		`"gate":4`:                 {`"gate":0`, `has an error in line 3 at Ü "1": gate 0: `},
		`"gate":4,`:                {`"gate":"4",`, `has an error in line 3 at Ü "1": the field "gate" cannot be a string; write it as in "gate":1`},
		`"gate":2`:                 {`"gate":null`, `has an error in line 2 at ABC 123: gate 0: `},
		`"node":"gary","since"`:    {`"nod":"gary","since"`, `has an error in line 2 at ABC 123: invalid name "": use`},
		`"plate":"ABC 123","gate"`: {`"plait":"ABC 123","gate"`, `has an error in line 2 at vehicle 1: the field "plait" must be "plate"`},
		`"plate":"ABC 123",`:       {``, `has an error in line 2 at vehicle 1: the field "plate" is missing; write it as in "plate":"ABC 123"`},
		`"conflicts":[{`:           {`"conflict":[{`, `has an error in line 2 at ABC 123: the field "conflict" must be "conflicts"`},
		`"spaces":20`:              {`"spaces":"20"`, `has an error in line 1: the field "spaces" cannot be a string; write it as in "spaces":100`},
		`"gates":4`:                {`"gates":0`, "has a wrong value in line 1: gates 0: a lot has 1 to "},
		`"saved":"2026`:            {`"saved":"March`, `has an error in line 1: the field "saved" is not a time; write it as in "saved":"2026-`},
		`"vehicles"`:               {`"vehicle"`, `has an error in line 1: the field "vehicle" must be "vehicles"`},
		`"gates":4,"vehicles":`:    {`"vehicles":4,"cars":`, `has an error in line 1: the field "vehicles" cannot be a number`},
		`,"vehicles":`:             {`,"cars":`, `has an error in line 1: the field "vehicles" is missing; write it as in "vehicles":[]`},
		`"vehicles":[`:             {`"vehicles":null,"cars":[`, `has an error in line 1: the field "vehicles" is missing`},
		`{"plate":"Ü \"1\"",`:      {"[\n\"ABC 124\"],{", `has an error in line 3 at vehicle 2: a list is not an object such as {"plate":"ABC 123"}`},
		`Ü \"1\"`:                  {`ABC 123`, "in line 3: ABC 123 is in the list twice"},
		`Ü`:                        {"\xdc", "has an error in line 3: a letter here is not in UTF-8, but in the code page of another system; save the file as UTF-8"},
		`2026-03-01T11:59:00Z`:     {`yesterday`, `has an error in line 3 at Ü "1": the field "since" is not a time; write it as in "since":"2026-`},
		`2026-03-01T11:58:21Z`:     {`1926-03-01T11:58:21Z`, "has an error in line 2 at ABC 123: it came in at 1926-03-01T11:58:21Z, which is not a possible time"},
		"]}\n":                     {"", "ends too early in line 3"},
		"[]}\n]}\n":                {"[]}\n],}", "has an error in line 4: "},
		`"gate":1,`:                {`"gate":1;`, "has an error in line 2"},
	} {
		text := strings.Replace(exampleLot, old, c.replacement, 1)
		if strings.HasPrefix(old, "]") {
			text = strings.TrimSuffix(exampleLot, old)
		}
		_, err := Read("x", strings.NewReader(text))
		if err == nil {
			t.Errorf("Read with %#q replaced by %#q succeeded, want an error containing %#q", old, c.replacement, c.want)
			continue
		}
		got := err.Error()
		if want := `"x" `; !strings.HasPrefix(got, want) {
			t.Errorf("Read with %#q replaced by %#q: got error %#q, want prefix %#q", old, c.replacement, got, want)
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("Read with %#q replaced by %#q: got error %#q, want it to contain %#q", old, c.replacement, got, c.want)
		}
		if strings.Contains(got, "\n") {
			t.Errorf("Read with %#q replaced by %#q: got error %#q, want a single line", old, c.replacement, got)
		}
		if want := "; nothing was loaded"; !strings.HasSuffix(got, want) {
			t.Errorf("Read with %#q replaced by %#q: got error %#q, want suffix %#q", old, c.replacement, got, want)
		}
	}
}

func TestTimesWithBlank(t *testing.T) {
	want, err := Read("x", strings.NewReader(exampleLot))
	if err != nil {
		t.Fatal(err)
	}
	text := regexp.MustCompile(`(\d)T(\d)`).ReplaceAllString(exampleLot, "$1 $2")
	if got, err := Read("x", strings.NewReader(text)); text == exampleLot || err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%s\ngives %+v, %v, want %+v", text, got, err, want)
	}
}

// Errors must give the right line and reason even after an editor has reindented the file or changed its line endings
// or quotes.
func TestRefusedLotNamesLineAndReason(t *testing.T) {
	const indented = `
{
  "format": "parking lot",
  "version": 1,
  "spaces": 20,
  "gates": 4,
  "vehicles": [
    {
      "plate": "ABC 123",
      "gate": 1,
      "node": "larry",
      "since": "2026-03-01T11:59:00Z"
    }
  ]
}
`
	for _, c := range []struct{ old, replacement, want string }{
		{`"`, `“`, `line 3: it has typographic quotes; replace them by "`},
		{`123"`, `123”`, `line 9: it has typographic quotes`},
		{`"larry"`, `„larry“`, `line 11: it has typographic quotes`},
		{`"larry"`, `‘larry’`, `line 11: '‘' is outside a string`},
		{`: `, ":\u00a0", "line 3: it has a no-break space or an invisible character (U+00A0)"},
		{"    }\n", "    },\n", "line 13: "},
		{"    }\n", "    },\n", "; remove the last comma"},
		{"\n{", "my lot\n{", "has an error in line 1: "},
		{"parking lot", "Parking Lot", `line 3 lacks "format":"parking lot"`},
		{`"format": "parking lot",`, "", `line 2 lacks "format":"parking lot"`},
		{`"spaces": 20`, `"spaces": -1`, "line 5: spaces -1"},
		{`"gates": 4`, `"gates": "4"`, `line 6: the field "gates" cannot be a string`},
		{`"node"`, `"nod"`, `line 11 at ABC 123: the field "nod" must be "node"`},
		{`"2026-03-01T11:59:00Z"`, `"1.3.2026"`, `line 12 at ABC 123: the field "since" is not a time`},
		{`"2026-03-01T11:59:00Z"`, `2026`, `line 12 at ABC 123: the field "since" is not a time`},
		{`"gate": 1`, `"Gate": "1"`, `line 10 at ABC 123: the field "gate" cannot be a string; write it as in "gate":1`},
		{`"gate": 1`, `"gate": 1, "conflicts": [2]`, `line 10 at ABC 123: the field "conflicts" cannot be a number`},
		{`123"`, `123\u"`, "line 9: invalid escape sequence"},
		{`123"`, `\q"`, "line 9: invalid escape sequence"},
		{`"gate": 1`, `"gate": 0`, "line 8 at ABC 123: gate 0"},
	} {
		for _, end := range []string{"\n", "\r\n", "\r"} {
			text := strings.ReplaceAll(strings.ReplaceAll(indented, c.old, c.replacement), "\n", end)
			if _, err := Read("x", strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("with %q for %q, and the line end %q: %v, want %s", c.replacement, c.old, end, err, c.want)
			}
		}
	}
}

// Read must report the right line for a syntax error anywhere after the "format" field, although encoding/json
// describes such errors differently in each Go version.
func TestFaultAnywhereInLot(t *testing.T) {
	isInText := false
	for at, r := range exampleLot {
		before, after := exampleLot[:at], exampleLot[at:]
		line := 1 + strings.Count(before, "\n")
		cases := make(map[string]string)
		if strings.TrimSpace(after) != "" {
			cases[before] = fmt.Sprintf("ends too early in line %d,", 1+strings.Count(strings.TrimSpace(before), "\n"))
		}
		if !isInText {
			for stray, reason := range map[string]string{
				"?": "", "é": "'é' is outside", "🚗": "'🚗' is outside", "”": "it has typographic quotes", "\u00a0": "it has a no-break space",
			} {
				cases[before+stray+after] = fmt.Sprintf("has an error in line %d: %s", line, reason)
				cases[before+stray] = cases[before+stray+after]
			}
		}
		if r == '"' && !strings.HasSuffix(before, `\`) {
			isInText = !isInText
		}
		if !strings.Contains(before, Format) {
			continue // damage this early can make the file unrecognizable
		}
		for text, want := range cases {
			if _, err := Read("x", strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), want) {
				t.Fatalf("%v, want %q for\n%s", err, want, text)
			}
		}
	}
}

func TestLoadNamesOtherFiles(t *testing.T) {
	for name, c := range map[string]struct{ text, want string }{
		"lot.json":  {"\r\n", `is empty; "load" reads only files that "save" has written`},
		"cars.csv":  {"plate;gate\nABC 123;1\n", `is not a saved lot, which "save" writes; for a list of vehicles, write a "track_entry" command for each vehicle into a file, and type "source FILE"`},
		"cars.json": {`[{"plate":"ABC 123"}]`, `is not a saved lot, which "save" writes; for a list of vehicles`},
		"cars.xlsx": {"PK\x03\x04\x14\x00\x00\x00xl/workbook.xml", `is not a saved lot, which "save" writes; for a list of vehicles`},
		"cars.xls":  {"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1\x00\x00", `is not a saved lot, which "save" writes; for a list of vehicles`},
		"read.json": {`{"node":"larry","ledger":"crdt","spaces":{"total":9},"vehicles":[{"plate":"A","node":"larry","since":""}]}`,
			`is not a saved lot, which "save" writes; for a list of vehicles`},
		"north.json":   {`{"total_spaces":400,"cars":[]}`, `is not a saved lot, which "save" writes; for a list of vehicles`},
		"south.json":   {`{"version":2,"spaces":400,"vehicles":["A"]}`, `is not a saved lot, which "save" writes; for a list of vehicles`},
		"utf16be.json": {"\x00{\x00\"", "is not a saved lot: this is not text in UTF-8"},
		"blank16.json": {"\n\x00{\x00\"\x00", "is not a saved lot: this is not text in UTF-8"},
		"sorted.json":  {`{"gates":4,"ledger":"crdt","spaces":100,"vehicles":[],"version":1}`, "is not a saved lot: line 1 lacks"},
		"conf.yaml":    {"ledger: raft\n", `is not a saved lot, which "save" writes`},
		"node.log":     {"level=INFO msg=started ledger=crdt\n", `is not a saved lot, which "save" writes`},
		"log.json": {`{"msg":"started","ledger":"crdt"}` + "\n" + `{"msg":"set","spaces":9}`,
			`is not a saved lot, which "save" writes`},
		"story.txt":   {"start larry --ledger raft --spaces 3\n", `is not a saved lot, which "save" writes`},
		"raft.park":   {"start larry --ledger raft\n", "is a scripted session"},
		"quotes.json": {"\n{“gates”: 4,\n“ledger”: “raft”,\n“vehicles”: []}", "has an error in line 2: it has typographic quotes"},
		"lot.html":    {"<!doctype html>", `is not a saved lot, which "save" writes`},
		"story.park":  {"start larry", `is a scripted session; type "parking demo FILE" in a terminal to play it`},
		"utf16.json":  {"{\x00\"\x00", "is not a saved lot: this is not text in UTF-8, but perhaps UTF-16 without a byte-order mark; save the file as UTF-8"},
	} {
		_, err := Read(name, strings.NewReader(c.text))
		if err == nil || !strings.HasPrefix(err.Error(), fmt.Sprintf("%q %s", name, c.want)) {
			t.Errorf("%s: %v, want %s", name, err, c.want)
		}
	}
}

// "save" won't overwrite a non-empty file unless Recognize accepts it. A damaged lot must still be recognized if its
// opening brace and "format" field are intact.
func TestBeginningOfSavedLot(t *testing.T) {
	for text, want := range map[string]bool{
		exampleLot: true, exampleLot[:30]: true, `{"a":[1,{}],"format":"parking lot","version":9`: true, `{"format":"parking lot"`: true,
		"": false, "{": false, "{}": false, `[{"format":"parking lot"}]`: false, `{"a":`: false, `{"a" 1}`: false, `{"a":1,}`: false, `{"a":1,7:2}`: false,
		`{"format":"parking"}`: false, `{"format":1}`: false, `{"a":{"format":"parking lot"}}`: false, `{"Format":"parking lot"}`: true,
		`{"a":tru,"format":"parking lot"}`: true, `Dear Harry, {"format":"parking lot"}`: false,
		"\u00a0" + exampleLot: true, `{"a":NaN,"format":"parking lot"}`: true,
		`{"a":NULL,"format":"parking lot"}`: true, `{"a":Infinity,"format":"parking lot"}`: true,
	} {
		if got := Recognize(strings.NewReader(text)); got != want {
			t.Errorf("%.60q begins like a saved lot: %v", text, got)
		}
	}
}
