package lotfile

import (
	"cmp"
	"encoding/json"
	"io"
	"os"
	"strings"

	"parking/lot"
	"parking/repl/internal/spelling"
)

// Sample returns up to limit vehicles from the start of a saved lot, or an error if the file is damaged. It reads no further
// than it must, so it can miss damage in a file with more vehicles. An empty file has none.
func Sample(path string, limit int) ([]lot.Vehicle, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || info.Size() == 0 {
		return nil, err
	}
	decoder := json.NewDecoder(spelling.DecodeText(f))
	if err := skipToVehicles(decoder); err != nil {
		return nil, err
	}
	var vehicles []lot.Vehicle
	for decoder.More() {
		if len(vehicles) == limit {
			return vehicles, nil
		}
		var object json.RawMessage
		if err := decoder.Decode(&object); err != nil {
			return nil, err
		}
		var v lot.Vehicle
		err := json.Unmarshal(withStrictTimes(object), &v)
		if err := cmp.Or(err, checkVehicle(v)); err != nil {
			return nil, err
		}
		vehicles = append(vehicles, v)
	}
	whole, err := Read(path, io.NewSectionReader(f, 0, info.Size())) // the file is small enough to check in full
	return whole.Vehicles, err
}

// skipToVehicles consumes a saved lot up to and including the bracket that opens its list of vehicles.
func skipToVehicles(decoder *json.Decoder) error {
	if _, err := decoder.Token(); err != nil { // the opening brace
		return err
	}
	for {
		token, err := decoder.Token()
		if err != nil {
			return err
		}
		if name, _ := token.(string); strings.EqualFold(name, "vehicles") {
			_, err := decoder.Token()
			return err
		}
		if err := decoder.Decode(new(json.RawMessage)); err != nil {
			return err
		}
	}
}
