package session

import (
	"strings"
	"testing"
)

const testDocument = `{"node":"a","list":"[1]","spaces":{"total":9},"none":[],"vehicles":[` +
	`{"plate":"A #1","gate":1,"conflicts":[]},{"plate":"...","gate":2,"conflicts":[{"node":"b"}]}]}`

func checkField(t *testing.T, text string) error {
	t.Helper()
	e, err := newExpectation(1, text, splitWords(text))
	if err != nil {
		t.Fatalf("parsing the expectation %#q: unexpected error: %v", text, err)
	}
	_, err = answer{document: testDocument}.check([]expectation{e})
	return err
}

func TestTrueFields(t *testing.T) {
	for _, text := range []string{
		`.none = []`, `.none.#.plate = []`, `.none.#.a.#.b = []`, `.none.#(plate=="A")# = []`, `.none.#.{plate,gate} = []`,
		`.vehicles.#(plate=="Z")# = []`, `.vehicles.#(plate=="Z")#.gate = []`, `.vehicles.#(plate=="Z")#|# = 0`,
		`.vehicles.#(plate=="A #1").gate = 1`, `.vehicles.#(plate%"A*")#.gate = [1]`, `.vehicles.#( gate >= 2 )#.gate = [2]`,
		`.vehicles.#(conflicts.#>0)#.gate = [2]`, `.vehicles.#(conflicts.#(node=="b"))#.gate = [2]`, `.vehicles.#.gate|#(==2) = 2`,
		`.vehicles.#.conflicts.#.node = [[],["b"]]`, `.vehicles.#.conflicts.1.node = []`, `.vehicles.#.conflicts.# = [0,1]`,
		`.vehicles.#.conflicts|@flatten|#.node = ["b"]`, `.vehicles.@reverse.0.gate = 2`, `.@dig:gate = [1,2]`, `.none.@dig:gate = []`,
		`.{node,"all":spaces.total} = {"node":"a","all":9}`, `.[node,!1] = ["a",1]`, `.vehicles.#.{gate} = [{"gate":1},{"gate":2}]`,
		`.spaces.tot* = 9`, `.node = ...`, `.vehicles.#.gate = [..., 2] # "..." ...`, `.spaces = {"total": ...}`, `.vehicles.1.plate = "..."`,
		`.vehicles.#(gate!=~null)#|# = 2`, `.vehicles.#(gate=="1")#.gate = [1]`, `.vehicles.#(gate%"1*")# = []`,
		`.vehicles.#(plate!="")#|# = 2`, `.vehicles.#(plate!=null)#|# = 2`, `.@dig:conflicts.#.node = [[],["b"]]`,
		`.[spaces.total,node].#(=="a") = "a"`,
	} {
		if err := checkField(t, text); err != nil {
			t.Error(err)
		}
	}
}

// These expectations are all false and must fail. Most have a bad path, which gjson alone would accept because it
// returns an empty or partial value instead of an error.
func TestFalseFields(t *testing.T) {
	for _, text := range []string{
		`.vehicles.#.palte = []`, `.vehicles.#.total = []`, `.vehicles.#.palte|# = 0`, `.vehicles.#.conflict.# = []`, `.vehicles.#.plate.# = []`,
		`.vehicles.#.conflicts.#.ndoe = [[],[]]`, `.vehicles.#.conflicts.0.ndoe = []`, `.vehicles.#.conflicts.node = []`,
		`.vehicles.#(palte=="A")# = []`, `.vehicles.#(palte=="A")#|# = 0`, `.vehicles.#(plate=="Z")#.gaet = []`, `.vehicles.#(gate==1)#.palte = []`,
		`.vehicles.#(conflicts.#(ndoe=="b"))# = []`, `.vehicles.#(conflict.#>0)# = []`, `.vehicles.#(palte)# = []`,
		`.vehicles.@reverse.#.palte = []`, `.vehicles|@reverse|#.palte = []`, `.vehicles.#.palte|@flatten = []`, `.vehicles.#.@revers = []`,
		`.@dig:palte = []`, `.{ndoe} = {}`, `.[node,spaces.totl] = ["a"]`, `.vehicles.#.{"p":palte} = [{},{}]`, `.vehiles|@keys = []`,
		`.ndoe = ...`, `.vehicles.#.gate = [...]`, `.spaces = {"free": ...}`, `.vehicles.0.plate = "..."`,
	} {
		if checkField(t, text) == nil {
			t.Errorf("%s passes", text)
		}
	}
}

// gjson gives these paths a value that their author wouldn't expect, or none. They must fail whatever the line expects,
// and say what to write instead.
func TestMisleadingPaths(t *testing.T) {
	for path, want := range map[string]string{
		`.vehicles.#(gate!=null)#|#`:         "#(gate!=~null)",
		`.vehicles.#(gate!=null).plate`:      "#(gate!=~null)",
		`.vehicles.#( gate != "" )#`:         "#(gate!=0)",
		`.vehicles.#(gate>false)#`:           "#(gate>0)",
		`.vehicles.#(gate==" 1")#`:           "#(gate==0)",
		`.vehicles.#.gate|#(!=null)#`:        "#(!=~null)",
		`.vehicles.#(conflicts.#!=null)#`:    "#(conflicts.#!=~null)",
		`.{"n":vehicles.#(gate!=null)#}`:     "#(gate!=~null)",
		`.@dig:vehicles.#(gate!=null)#.gate`: "#(gate!=~null)",
		`.list.0`:                            ".@fromstr.0",
		`.[node,!+1]`:                        ".[node,!1]",
		`.!nan`:                              ".[node,!1]",
		`.!"a"|@tostr`:                       ".[node,!1]",
	} {
		if err := checkField(t, path+" = ..."); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("checking %s: got error %v, want one that suggests %s", path, err, want)
		}
	}
}
