# The progress display of conf/demo.sh.

# show_progress LABEL: reads a command's output, and shows the time and the percentage that Ninja or apt reports. On a
# terminal, it rewrites one line. Elsewhere, it prints the label, and then a line every 15 seconds.
show_progress() {
    local line percent= text shown= started=$SECONDS next_line=$((SECONDS + 15)) columns
    local ninja='^\[([0-9]+)/([1-9][0-9]+)\] ' apt='^(dl|pm)status:.*:([0-9]+)[.,][0-9]+:'
    columns=$(stty size 2>/dev/null <&3 | cut -d ' ' -f 2)
    [ "${columns:-0}" -gt 0 ] || columns=80
    is_interactive || printf '%s\n' "$1"
    while read -r -t 1 line || [ $? -gt 128 ]; do
        if [[ $line =~ $ninja ]]; then
            percent="$((100 * BASH_REMATCH[1] / BASH_REMATCH[2]))%, "
        elif [[ $line =~ $apt ]]; then
            percent="${BASH_REMATCH[2]}%, "
            [ "${BASH_REMATCH[1]}" = pm ] || percent="downloaded $percent"
        fi
        text="$1: $percent$((SECONDS - started)) s"
        if is_interactive; then
            [ "$text" = "$shown" ] || printf '\r%s\033[K' "${text:0:columns-1}"
            shown=$text
        elif [ "$SECONDS" -ge "$next_line" ]; then
            printf '%s\n' "$text"
            next_line=$((SECONDS + 15))
        fi
    done
    ! is_interactive || printf '\r\033[K'
} 3>&1

is_interactive() { [ -t 1 ] && [ "${TERM:-dumb}" != dumb ]; }

# with_progress LABEL COMMAND...: runs the command with a progress display, and returns its status. Its output is
# kept in $WORK, and is shown only if it fails.
with_progress() {
    local status
    env -u NINJA_STATUS "${@:2}" </dev/null 2>&1 | tee "$WORK/step.log" | show_progress "$1"
    status=${PIPESTATUS[0]}
    if [ "$status" -ne 0 ]; then
        grep -avE '^(\[[0-9]+/[0-9]+\] |(dl|pm)status:)' "$WORK/step.log" >&2
        printf '%s failed with status %d. Its output is above.\n' "$1" "$status" >&2
    fi
    return "$status"
}

# Replaces the function of conf/debian_packages.sh.
packages_step() { with_progress "$@"; }
