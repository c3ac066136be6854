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

// Sample returns a saved lot's version vector and its first limit vehicles, or an error if the file is damaged. It reads no
// further than it must, so in a file with more vehicles it misses anything that comes later. An empty file has neither.
func Sample(path string, limit int) (VersionVector, []lot.Vehicle, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || info.Size() == 0 {
		return nil, nil, err
	}
	decoder := json.NewDecoder(spelling.DecodeText(f))
	seen, err := skipToVehicles(decoder)
	if err != nil {
		return nil, nil, err
	}
	var vehicles []lot.Vehicle
	for decoder.More() {
		if len(vehicles) == limit {
			return seen, vehicles, nil
		}
		var object json.RawMessage
		if err := decoder.Decode(&object); err != nil {
			return nil, nil, err
		}
		var v lot.Vehicle
		err := json.Unmarshal(withStrictTimes(object), &v)
		if err := cmp.Or(err, checkVehicle(v)); err != nil {
			return nil, nil, err
		}
		vehicles = append(vehicles, v)
	}
	whole, err := Read(path, io.NewSectionReader(f, 0, info.Size())) // the file is small enough to check in full
	return whole.Seen, whole.Vehicles, err
}

// skipToVehicles consumes a saved lot up to and including the bracket that opens its list of vehicles. It returns the version
// vector if it passes one.
func skipToVehicles(decoder *json.Decoder) (seen VersionVector, err error) {
	if _, err := decoder.Token(); err != nil { // the opening brace
		return nil, err
	}
	for {
		token, err := decoder.Token()
		if err != nil {
			return nil, err
		}
		switch name, _ := token.(string); {
		case strings.EqualFold(name, "vehicles"):
			_, err := decoder.Token()
			return seen, err
		case strings.EqualFold(name, "seen"):
			err = decoder.Decode(&seen)
		default:
			err = decoder.Decode(new(json.RawMessage))
		}
		if err != nil {
			return nil, err
		}
	}
}
