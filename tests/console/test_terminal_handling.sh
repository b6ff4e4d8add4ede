#!/bin/bash
# Runs the console under tmux and checks input, resizing, signals and that terminal modes are restored.
#
#   test_terminal_handling.sh PATH-OF-BARNABAS [HOST:PORT]
#
# Cluster screens are tested only if HOST:PORT or BARNABAS_CLUSTER is given. The exit code is 0 on success, 1 on
# failure and 77 if tmux is not installed.
set -u
console=$1
cluster=${2:-${BARNABAS_CLUSTER:-}}
where=${cluster:-127.0.0.1:1}
command -v tmux >/dev/null || { echo "SKIP: tmux is not installed"; exit 77; }

socket="barnabas-test-$$"
scratch=$(mktemp -d)
export XDG_STATE_HOME=$scratch/state
# The test sends SIGSEGV, which a sanitizer would report as a bug.
export ASAN_OPTIONS=${ASAN_OPTIONS:-}:handle_segv=0 TSAN_OPTIONS=${TSAN_OPTIONS:-}:handle_segv=0
failures=0
mux() { tmux -L "$socket" -f /dev/null "$@"; }
cleanup() { mux kill-server 2>/dev/null; rm -rf "$scratch"; }
trap cleanup EXIT

# Given several words, tmux runs the command itself, so the user's login shell plays no part.
open_shell() { mux new-session -d -s test -x 80 -y 24 env PS1='$ ' LC_ALL=C.UTF-8 bash --norc --noprofile -i; }
screen() { mux capture-pane -p -t test; }
fail() {
    echo "FAILED: $1"
    screen | sed 's/^/    | /'
    failures=$((failures + 1))
}
# Polls until the command succeeds. Returns 1 after a minute.
wait_for() {
    for _ in $(seq 1 600); do
        "$@" && return 0
        sleep 0.1
    done
    return 1
}
shows() { screen | sed -n "${2:-1,\$}p" | grep -qE -- "$1"; }
# Waits until the screen, or its line $2, matches the regular expression $1.
expect() { wait_for shows "$@" || { fail "the screen never showed: $1"; return 1; }; }
keys() { mux send-keys -t test "$@"; }
# Prints the pid of the console, which is a child of the shell in the tmux pane.
pid() { pgrep -P "$(mux display -p -t test '#{pane_pid}')" -x barnabas; }
has_exited() { ! ps -o stat= -p "$1" | grep -qv '^Z'; }
start() { # Starts the console with the environment assignments in $1 and the arguments in $2.
    keys "clear; $1 $console -b $where $2; echo left-with-\$?" Enter
    expect 'barnabas (overview|brokers|topics|partitions|groups)' || expect 'minimum size is 60x15'
}
echo 'use Fcntl; print fcntl($_, F_GETFL, 0) + 0, "\n" for *STDIN, *STDERR' >"$scratch/flags.pl"
flags() { # Saves the terminal modes and file descriptor flags to the file $1.
    keys "clear; stty -a > $scratch/$1; perl $scratch/flags.pl >> $scratch/$1; echo flags-written-\$?" Enter
    expect 'flags-written-0'
}
same_flags() { cmp -s "$scratch/before" "$scratch/after" || fail "terminal flags differ after $1"; }

open_shell
mux set -s escape-time 0
mux set -s exit-empty off # Otherwise the second session could meet a server that is exiting.
expect '\$'
flags before

start "" ""
keys q
expect 'left-with-0'
flags after
same_flags "q"

start "" ""
keys 4
expect 'barnabas partitions'
keys '?'
expect 'what it does'
keys Escape
expect 'barnabas partitions'
keys ':' 'to' Tab Enter
expect 'barnabas topics'
keys ':refresh --pause' Enter
expect 'PAUSED'
mux resize-window -t test -x 50 -y 12
expect 'minimum size is 60x15'
mux resize-window -t test -x 120 -y 40
expect 'barnabas topics'
# After many rapid resizes, the screen must match a full repaint.
keys '?'
expect 'what it does'
for _ in 1 2 3 4 5 6 7 8; do
    for size in 80x24 61x16 20x3 200x60 70x20 1x1 132x43; do
        mux resize-window -t test -x "${size%x*}" -y "${size#*x}"
    done
done
# The last size is the tallest, so its hints show that the console has handled every resize.
mux resize-window -t test -x 132 -y 62
expect 'q quit' 62
# Opens and closes the prompt, which shows that the console has drawn the effect of all earlier keys. The first frame after a
# resize is not final either, because it chooses its panes by the previous widths of the columns.
await_frame() { keys :; expect '^:'; keys Escape; expect 'q quit' 62; }
without_age() { screen | sed 2d; }
await_frame
settled=$(without_age)
keys C-l
await_frame
[ "$(without_age)" = "$settled" ] || fail "a repaint differs from the resized screen: $settled"
mux resize-window -t test -x 80 -y 24
keys '?'
expect 'barnabas topics'
keys C-z
expect 'Stopped'
flags after
same_flags "Ctrl-Z"
keys 'clear; fg; echo left-with-$?' Enter
expect 'barnabas topics'
keys 4
expect 'barnabas partitions'
kill -TERM "$(pid)"
expect 'left-with-143'
flags after
same_flags "SIGTERM"

for signal in SEGV ABRT QUIT USR1; do
    start "" ""
    kill -"$signal" "$(pid)"
    expect "left-with-$((128 + $(kill -l "$signal")))"
    case $(uname)-$signal in
    Linux-SEGV | Linux-ABRT) expect ' main \(main.c:' ;;
    *-SEGV | *-ABRT) expect ' barnabas\+0x' ;;
    esac
    flags after
    same_flags "SIG$signal"
done
start "" ""
keys 'C-\'
expect 'left-with-1'
flags after
same_flags 'Ctrl-\'

# Leak detection is off because ncurses 6.4 leaks on an unknown terminal type.
start "TERM=no-such-terminal ASAN_OPTIONS=detect_leaks=0" ""
expect 'unknown terminal type TERM=no-such-terminal'
keys C-c
expect 'left-with-0'

# The console rejects terminals without cursor positioning.
keys "clear; TERM=dumb $console -b $where; echo left-with-\$?" Enter
expect 'left-with-2'
expect 'TERM=dumb does not support cursor positioning'
flags after
same_flags "TERM=dumb"

# xterm-kitty must work whether or not its terminfo entry is installed.
start "TERM=xterm-kitty ASAN_OPTIONS=detect_leaks=0" ""
infocmp xterm-kitty >/dev/null 2>&1 || expect 'unknown terminal type TERM=xterm-kitty; using xterm-256color'
keys 4
expect 'barnabas partitions'
keys q
expect 'left-with-0'
flags after
same_flags "TERM=xterm-kitty"

# Pasted text is accepted in input fields but never interpreted as key commands.
start "TERM=xterm-256color" ""
mux set-buffer 'q4'
mux paste-buffer -p -t test
expect 'pasted text ignored'
keys :
mux set-buffer 'topics'
mux paste-buffer -p -t test
keys Enter
expect 'barnabas topics'
keys q
expect 'left-with-0'

# The console survives flow control (Ctrl-S, Ctrl-Q).
start "" ""
keys C-s 4 C-q
expect 'barnabas partitions'
keys q
expect 'left-with-0'

start "NO_COLOR=1" ""
screen_with_colors=$(mux capture-pane -e -p -t test | grep -cE $'\e\\[(3[0-7]|38;)')
[ "$screen_with_colors" = 0 ] || fail "the console used colour although NO_COLOR is set"
keys q
expect 'left-with-0'

start "LC_ALL=C" ""
screen | LC_ALL=C grep -q '[^ -~]' && fail "non-ASCII output in the C locale"
keys q
expect 'left-with-0'

if [ -n "$cluster" ]; then
    start "" ""
    expect 'health'
    keys 2
    expect ' up '
    keys 3
    expect 'topic +partitions'
    keys 4
    expect 'follower lag'
    keys 5
    expect 'coordinator'
    keys 9
    expect 'leader'
    keys q
    expect 'left-with-0'
fi

# The console exits when it loses its terminal, even if SIGHUP is ignored.
start "" ""
console_pid=$(pid)
mux kill-session -t test
wait_for has_exited "$console_pid" || { echo "FAILED: the console outlived its terminal"; failures=$((failures + 1)); }

open_shell
expect '\$'
keys "trap '' HUP" Enter
start "" ""
console_pid=$(pid)
mux kill-session -t test
wait_for has_exited "$console_pid" || { echo "FAILED: the console outlived its terminal, SIGHUP ignored"; failures=$((failures + 1)); }

[ "$failures" = 0 ] && echo "all terminal checks passed"
exit $((failures > 0))
