package fault

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"
)

// Every field of an Effect must survive an encoding round trip.
func TestEachFieldOfFaultArrives(t *testing.T) {
	link := Link{From: "larry", To: "gary"}
	check := func(what string, f Fault) {
		t.Helper()
		f.ID, f.By, f.What, f.Since = 7, "harry", what, time.UnixMilli(1_800_000_000_123)
		if got, err := decodeFault(encodeFault(f)); err != nil || !reflect.DeepEqual(got, f) {
			t.Errorf("%s: got %+v, %v; want %+v", what, got, err, f)
		}
	}
	for _, field := range reflect.VisibleFields(reflect.TypeFor[Effect]()) {
		e := Effect{Delay: time.Second} // jitter requires a delay
		switch v := reflect.ValueOf(&e).Elem().FieldByIndex(field.Index); v.Kind() {
		case reflect.Bool:
			v.SetBool(true)
		case reflect.Float64:
			v.SetFloat(0.25)
		default:
			v.SetInt(int64(123 * time.Microsecond))
		}
		check(field.Name, Fault{Links: map[Link]Effect{link: e, {From: "gary", To: "moe"}: {Cut: true}}})
	}
	check("a fault of a node", Fault{Node: "gary", Links: make(map[Link]Effect)})
}

// Decoding must reject a fault with an invalid field, or with more links than a 100-node cluster has.
func TestMalformedFaultsAreRefused(t *testing.T) {
	links := func(count int) map[Link]Effect {
		all := make(map[Link]Effect)
		for i := range count {
			all[Link{From: "larry", To: fmt.Sprint("node", i)}] = Effect{Cut: true}
		}
		return all
	}
	bad := strings.Repeat("a", 1000)
	for what, c := range map[string]struct {
		f       Fault
		isValid bool
	}{
		"the most links":        {Fault{ID: 1, By: "gary", Links: links(maxLinks)}, true},
		"one link more":         {Fault{ID: 1, By: "gary", Links: links(maxLinks + 1)}, false},
		"no ID":                 {Fault{By: "gary", Links: links(1)}, false},
		"a bad user":            {Fault{ID: 1, By: bad, Links: links(1)}, false},
		"a bad node":            {Fault{ID: 1, By: "gary", Node: bad}, false},
		"a bad first name":      {Fault{ID: 1, By: "gary", Links: map[Link]Effect{{From: bad, To: "gary"}: {}}}, false},
		"a bad second name":     {Fault{ID: 1, By: "gary", Links: map[Link]Effect{{From: "gary", To: bad}: {}}}, false},
		"a bad effect":          {Fault{ID: 1, By: "gary", Links: map[Link]Effect{{From: "gary", To: "moe"}: {Drop: 2}}}, false},
		"neither":               {Fault{ID: 1, By: "gary"}, false},
		"both a node and links": {Fault{ID: 1, By: "gary", Node: "moe", Links: links(1)}, false},
	} {
		_, err := decodeFault(encodeFault(c.f))
		if c.isValid && err != nil {
			t.Errorf("decoding a valid fault (%s): got %v, want nil", what, err)
		}
		if !c.isValid && err == nil {
			t.Errorf("decoding a malformed fault (%s) succeeded, want an error", what)
		}
	}
}
