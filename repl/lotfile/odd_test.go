package lotfile

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"parking/lot"
)

const lotHead = `{"format":"parking lot","version":1,"spaces":20,"gates":4,"vehicles":[` + "\n"

func vehicleText(plate string) string {
	return `{"plate":"` + plate + `","gate":1,"node":"larry","since":"2026-03-01T11:58:21Z"}`
}

func lotText(plates ...string) string {
	var lines []string
	for _, plate := range plates {
		lines = append(lines, vehicleText(plate))
	}
	return lotHead + strings.Join(lines, ",\n") + "\n]}\n"
}

// Each of these files could be read in a way that loses or garbles a vehicle.
func TestAmbiguousLotsAreRefused(t *testing.T) {
	open := func(object string) string { return strings.TrimSuffix(object, "}") }
	a, b := vehicleText("A"), vehicleText("B")
	for name, c := range map[string]struct{ text, want string }{
		"two lists":           {lotHead + a + "],\n" + `"vehicles":[` + b + "]}", `line 3: the field "vehicles" appears twice`},
		"two cases of a list": {lotHead + a + "],\n" + `"Vehicles":[` + b + "]}", `line 3: the field "vehicles" appears twice`},
		"a misspelt list":     {lotHead + a + "],\n" + `"vehicle":[` + b + "]}", `line 3: the field "vehicle" must be "vehicles"`},
		"a stray vehicle":     {lotHead + a + "],\n" + b[1:], "line 3: a vehicle is outside the list"},
		"its format last":     {`{"vehicles":[` + vehicleText("") + `],"format":"x"}`, "line 1 at vehicle 1: the plate is empty"},
		"merged vehicles":     {lotHead + open(a) + ",\n" + b[1:] + "]}", `line 3: the field "plate" appears twice`},
		"two cases of a name": {lotHead + open(a) + ",\n" + `"PLATE":"B"}]}`, `line 3: the field "PLATE" appears twice`},
		"nested vehicle":      {lotHead + open(a) + `,"conflicts":[` + b + "]}]}", `line 2 at A: the vehicle "B" is inside its "conflicts"`},
		"two lots":            {lotText("A") + lotText("B"), "line 4: more follows after the end of the lot"},
		"half a surrogate":    {lotText("A", `B\ud83d`), "line 3: invalid surrogate pair"},
		"a space":             {lotText("A", "B", "A "), "line 4: A is in the list twice"},
		"a no-break space":    {lotText("A\u00a01", "A 1"), "line 3: A 1 is in the list twice"},
		"unsorted plates":     {lotText("B", "A", "D", "C", "D"), "line 6: D is in the list twice"},
	} {
		_, err := Read("x", strings.NewReader(c.text))

		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("reading a lot with %s: got %v, want an error with %#q", name, err, c.want)
		}
	}
}

func TestNamesMatchInAnyCase(t *testing.T) {
	text := strings.NewReplacer("format", "Format", "spaces", "SPACES", "plate", "Plate", `"gate"`, `"_node":0,"GATE"`).Replace(lotText("A"))

	got, err := Read("x", strings.NewReader(text))

	if err != nil || got.Spaces != 20 || len(got.Vehicles) != 1 || got.Vehicles[0].Gate != 1 {
		t.Errorf("reading %s: got %+v, %v; want A at gate 1 in 20 spaces", text, got, err)
	}
}

func TestSpellingsOfTimes(t *testing.T) {
	read := func(since string) (Lot, error) {
		return Read("x", strings.NewReader(strings.Replace(lotText("A"), "2026-03-01T11:58:21Z", since, 1)))
	}
	want := time.Date(2026, 3, 1, 11, 58, 21, 0, time.UTC)
	for _, since := range []string{
		"2026-03-01 11:58:21+00", "2026-03-01T12:58:21+0100", "2026-03-01 06:28:21.000 -0530", "2026-03-01t11:58:21z",
	} {
		if got, err := read(since); err != nil || !got.Vehicles[0].Since.Equal(want) {
			t.Errorf("reading the time %q: got %v, %v; want %v", since, got.Vehicles, err, want)
		}
	}
	for since, want := range map[string]string{
		"2026-03-01 11:58:21":     `"since" has no time zone`,
		"2026-03-01T11:58:21.5":   `"since" has no time zone`,
		"2026-03-01 11:58:21 CET": `"since" is not a time`,
	} {
		if _, err := read(since); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("reading the time %q: got %v, want an error with %#q", since, err, want)
		}
	}
}

// A program can park both Unicode forms of a plate, and "save" then writes both.
func TestNormalizeMergesNoVehicles(t *testing.T) {
	const composed, decomposed = "\u00dc1", "U\u03081"
	longerComposed := lot.Plate(strings.Repeat("\u0958", lot.MaxPlate)) // NFC splits this letter
	for _, c := range []struct{ file, want []lot.Plate }{
		{[]lot.Plate{decomposed}, []lot.Plate{composed}},
		{[]lot.Plate{decomposed, composed}, []lot.Plate{decomposed, composed}},
		{[]lot.Plate{"\u212b", "A\u030a"}, []lot.Plate{"\u00c5", "A\u030a"}},
		{[]lot.Plate{longerComposed}, []lot.Plate{longerComposed}},
	} {
		var plates []string
		for _, plate := range c.file {
			plates = append(plates, string(plate))
		}
		saved, err := Read("x", strings.NewReader(lotText(plates...)))

		Normalize(saved.Vehicles, func(string) bool { return false })

		if !slices.EqualFunc(saved.Vehicles, c.want, func(v lot.Vehicle, want lot.Plate) bool { return v.Plate == want }) {
			t.Errorf("loading %+q: got %v, %v; want %+q", c.file, saved.Vehicles, err, c.want)
		}
	}
}

// An endlessText yields part(0), part(1) and so on.
type endlessText struct {
	part        func(int) string
	parts, size int
	rest        string
}

func (e *endlessText) Read(b []byte) (n int, _ error) {
	for n < len(b) {
		if e.rest == "" {
			e.rest = e.part(e.parts)
			e.parts++
		}
		copied := copy(b[n:], e.rest)
		e.rest = e.rest[copied:]
		n += copied
	}
	e.size += n
	return n, nil
}

func TestEndlessInputIsRefusedEarly(t *testing.T) {
	const small, large = 256 << 10, maxValueSize + 256<<10
	repeat := func(text string) func(int) string { return func(int) string { return strings.Repeat(text, 100) } }
	vehicle := lotHead + strings.TrimSuffix(vehicleText("A"), "}")
	for name, c := range map[string]struct {
		start string
		part  func(int) string
		want  string
		limit int // bytes
	}{
		"conflicts": {vehicle + `,"conflicts":[`, repeat("{},"), "more than 1000 conflicting entries", small},
		"vehicles":  {lotHead, repeat("{},"), `the field "plate" is missing`, small},
		"fields":    {`{"format":"parking lot",`, func(i int) string { return fmt.Sprintf(`"f%d":0,`, i) }, "more than 1000 fields", small},
		"nesting":   {vehicle + `,"extra":`, repeat("["), "exceeded max depth", small},
		"text":      {"", repeat("y\n"), "is not a saved lot", small},
		"digits":    {`{"format":"parking lot","spaces":`, repeat("1"), "larger than 8 MiB", large},
		"plate":     {lotHead + `{"plate":"`, repeat("A"), "larger than 8 MiB", large},
	} {
		rest := &endlessText{part: c.part}

		_, err := Read("x", io.MultiReader(strings.NewReader(c.start), rest))

		if err == nil || !strings.Contains(err.Error(), c.want) || rest.size > c.limit {
			t.Errorf("reading endless %s: got %.300v after %d bytes; want %#q within %d", name, err, rest.size, c.want, c.limit)
		}
	}
}

func TestErrorsQuoteOnlyTheStartOfAValue(t *testing.T) {
	long := strings.Repeat("1", 5000)
	for old, replacement := range map[string]string{
		`"spaces":20`: `"spaces":` + long,
		`"gates":4`:   `"gates` + long + `":4`,
		`"version":1`: `"version":1,"` + long + `":0,"` + long + `":0`,
		`"A"`:         `"` + long + `"`,
		`"larry"`:     `"` + long + `"`,
		`21Z`:         long,
	} {
		_, err := Read("x", strings.NewReader(strings.Replace(lotText("A"), old, replacement, 1)))

		if err == nil || len(err.Error()) > 250 {
			t.Errorf("reading a lot with a long text in place of %s: got %.400v, want a short error", old, err)
		}
	}
}

// The reader holds only a small part of the file, but must still count all of its lines.
func TestLineOfLateMistake(t *testing.T) {
	var plates []string
	for i := range 5000 {
		plates = append(plates, fmt.Sprint("P", i))
	}
	for _, end := range []string{"\n", "\r\n", "\r"} {
		text := strings.ReplaceAll(lotText(append(plates, `\q`)...), "\n", end)

		_, err := Read("x", strings.NewReader(text))

		if want := "line 5002:"; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("reading a long lot with the line end %q: got %v, want an error in %s", end, err, want)
		}
	}
}
