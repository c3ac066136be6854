# What the steps of .ci/run share.
# shellcheck shell=bash

scratch=$(mktemp -d)
macos_temp=$(mktemp -u /tmp/parking-as-long-as-the-tmpdir-of-mac.XXXXXX) # see unusual_user
trap 'await_background || true; rm -rf "$scratch" "$macos_temp"' EXIT
mkdir -p "$scratch/${macos_temp##*/}/more"
ln -sn "$scratch/${macos_temp##*/}" "$macos_temp"

fail() {
	echo "$*" >&2
	exit 1
}

# run STEP... runs steps until one fails. Each has a subshell, so its variables, umask and directory end with it.
run() {
	local step begin
	for step in "$@"; do
		printf '\n== %s\n' "$step"
		begin=$SECONDS
		(
			background=
			trap '[ $? = 0 ] || { await_background || true; echo "== $step has failed; .ci/run $step repeats it" >&2; }' EXIT
			"step_$step"
		)
		printf '%-10s %4d s\n' "$step" $((SECONDS - begin)) | tee -a "$scratch/times"
	done
}

# in_background COMMAND... starts one command. await_background prints its output, and fails if it has failed.
in_background() {
	background_log=$(mktemp -p "$scratch")
	"$@" >"$background_log" 2>&1 &
	background=$!
}

await_background() {
	local code=0
	[ "${background:-}" ] || return 0
	wait "$background" || code=$?
	background=
	cat "$background_log"
	return $code
}

# need PROGRAM[:PACKAGE]... installs the Debian package of each missing program. PROGRAM may be the path of a file.
need() (
	exec 9>"$scratch/apt.lock" # two steps may run at once
	flock 9
	for wanted in "$@"; do
		program=${wanted%:*} package=${wanted#*:}
		if [[ $program == /* && -e $program ]] || PATH=$PATH:/usr/sbin:/sbin command -v "$program" >/dev/null; then
			continue
		fi
		[[ $EUID == 0 && $(command -v apt-get) ]] || fail "$program is missing; on Debian: sudo apt-get install $package"
		[ -e "$scratch/apt.updated" ] || apt-get update -qq
		touch "$scratch/apt.updated"
		# At this runlevel no package starts a service.
		RUNLEVEL=1 DEBIAN_FRONTEND=noninteractive apt-get install -y -qq "$package" >/dev/null
	done
)

oldest_node=26

has_node() {
	command -v node >/dev/null && command -v npm >/dev/null && [ "$(node -p 'parseInt(process.versions.node) + ""')" -ge $oldest_node ]
}

# need_node doesn't install Node, because Debian's is too old.
need_node() { has_node || fail "this step needs Node $oldest_node or newer, with npm; install it from https://nodejs.org"; }

# need_browser also fetches axe-core, with which the tests check the accessibility of pages.
need_browser() {
	need chromium-headless-shell
	need_node
	export AXE_CORE=$scratch/package/axe.min.js
	[ -e "$AXE_CORE" ] || (cd "$scratch" && npm pack --silent axe-core@4.14.2 && tar xzf axe-core-*.tgz)
}

# forbid_skips makes each test fail that would skip itself because this system lacks something. Such tests need root.
forbid_skips() {
	need tmux asciinema strace ps:procps mkfs.btrfs:btrfs-progs
	export PARKING_TEST_NO_SKIP=1
}

# unusual_user gives the rest of a step settings that people have, and on which no test may depend.
unusual_user() {
	export TZ=America/St_Johns # 3:30 hours behind UTC, so virtual time even begins in another year
	need /usr/share/zoneinfo/$TZ:tzdata
	umask 077
	unset LC_ALL LC_CTYPE
	export LANG=ja_JP.UTF-8 # in which letters such as é take two columns
	export NO_COLOR=1 TERM=dumb CDPATH=.:/usr
	export PARKING_UI=off PARKING_FORMAT=json PARKING_LEDGER=raft PARKING_SPACES=7 PARKING_CLUSTER=mine PARKING_COOKIE=mine
	# TMPDIR has 49 bytes and a symbolic link, as on macOS. Linux allows 4 bytes more in the path of a socket, so GOTMPDIR,
	# which t.TempDir uses, has 53.
	export TMPDIR=$macos_temp/ GOTMPDIR=$macos_temp/more
}

golangci() { go run github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.16.0 run "$@"; }

# go_test leaves vet to the linter.
go_test() { go test -count=1 -vet=off -timeout 1h "$@"; }

# must TEST PACKAGE [WRAPPER] runs a test that skips itself on a machine that cannot run it, and fails if it does.
must() {
	PARKING_TEST_NO_SKIP=1 "${@:3}" go test -tags long -count=1 -vet=off -v -run "^$1\$" "$2" 2>&1 | grep -v '^=== ' | tee "$scratch/$step.log"
	grep -q -- "--- PASS: $1 " "$scratch/$step.log" || fail "$1 has not run; the reason stands above"
}

# without LINE... copies its input, except for these lines.
without() { grep -vxFf <(printf '%s\n' "$@"); }
