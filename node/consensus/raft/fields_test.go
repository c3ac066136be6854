package raft

import (
	"reflect"
	"testing"
	"time"
)

// eachField calls f once per field of the struct type S, passing a value in which only that field is set.
func eachField[S any](f func(name string, only S)) {
	for _, field := range reflect.VisibleFields(reflect.TypeFor[S]()) {
		var only S
		v := reflect.ValueOf(&only).Elem().FieldByIndex(field.Index)
		v = reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem() // so that unexported fields can be set
		switch v.Interface().(type) {
		case time.Time:
			v.Set(reflect.ValueOf(time.Unix(7, 0)))
		case Peer:
			v.Set(reflect.ValueOf(Peer{ID: 7}))
		case entryRing:
			v.Set(reflect.ValueOf(entryRing{{}}))
		default:
			switch v.Kind() {
			case reflect.Bool:
				v.SetBool(true)
			case reflect.Int, reflect.Int64:
				v.SetInt(7)
			case reflect.Uint64:
				v.SetUint(7)
			case reflect.Slice:
				element := reflect.New(v.Type().Elem()).Elem()
				if element.Kind() == reflect.Pointer {
					element.Set(reflect.New(element.Type().Elem()))
				}
				v.Set(reflect.Append(v, element))
			}
		}
		f(field.Name, only)
	}
}

// A Loop merges the inputs that arrive while its member is busy. Merging an input with empty ones must not lose any of
// its fields.
func TestCombinedInputs(t *testing.T) {
	eachField(func(name string, only Input) {
		if reflect.DeepEqual(only, Input{}) {
			t.Fatalf("the test does not know how to set %s", name)
		}
		for _, all := range [][]Input{{only}, {only, {}}, {{}, only}, {{}, {}, only, {}}} {
			var sum Input
			for _, in := range all {
				sum.add(in)
			}
			if !reflect.DeepEqual(sum, only) {
				t.Errorf("%+v make %+v", all, sum)
			}
		}
		sum := only
		sum.add(only)
		if v := reflect.ValueOf(sum).FieldByName(name); v.Kind() == reflect.Slice && name != "Peers" && v.Len() != 2 {
			t.Errorf("two inputs with %s make %+v", name, sum)
		}
	})
}

// A Loop reports its status only when it changes, so equalsExceptHeard must notice a change in any field but Heard.
func TestEachFieldChangesStatus(t *testing.T) {
	eachField(func(name string, only Status) {
		if got := only.equalsExceptHeard(Status{}); got != (name == "Heard") || (Status{}).equalsExceptHeard(only) != got || !only.equalsExceptHeard(only) {
			t.Errorf("a status is like one with another %s: %v", name, got)
		}
	})
}
