package host

import (
	"path/filepath"
	"testing"

	"parking/node/cookie"
	"parking/node/testkit/fulldisk"
)

// If the disk is full during a rotation, the cookie file must stay intact and the error must say where to put the new
// cookie. A retry must work once there is space.
func TestKeepCookieOnFullDisk(t *testing.T) {
	fulldisk.Run(t, 1<<20, func(d *fulldisk.Disk) {
		path := filepath.Join(d.Dir, "cookie")
		former, _, err := cookie.Load(path)
		if err != nil {
			t.Fatal(err)
		}
		store := &cookieStore{path: path, secret: former}
		d.Fill()
		want := "put the new cookie into " + path + " before its next start: no space left on device"
		if err := store.Keep("limozeen"); err == nil || err.Error() != want {
			t.Errorf("%v, want %s", err, want)
		}
		if now, err := store.Load(); now != former || err != nil {
			t.Errorf("the file has another cookie, %v", err)
		}
		d.Free()
		if err := store.Keep("limozeen"); err != nil {
			t.Error(err)
		}
		if now, err := store.Load(); now != "limozeen" || err != nil {
			t.Errorf("the file does not have the new cookie, %v", err)
		}
	})
}
