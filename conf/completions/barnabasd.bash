# Bash completion for barnabasd. The options and setting names come from the program's own help.
_barnabasd() {
    local program=${1/#\~/$HOME} current=$2 previous=$3 candidates word command=
    for word in "${COMP_WORDS[@]}"; do
        case $word in dev | setup | format | recover-quorum | dump-log | verify) command=${command:-$word} ;; esac
    done
    if [ "$previous" = --set ]; then
        candidates=$("$program" --help=settings | sed -nE '/^TOPIC /q; s/^([a-z][a-z0-9._]*) =.*/\1=/p')
        compopt -o nospace 2>/dev/null
    elif [ "$previous" = = ] || "$program" $command --help | grep -qE -- "^  ${previous//[^a-z-]/} [A-Z]"; then
        return # Bash completes an option's value as a file name.
    else
        candidates="dev setup format recover-quorum dump-log verify $("$program" $command --help | sed -nE 's/^  (--[a-z-]+).*/\1/p')"
    fi
    mapfile -t COMPREPLY < <(compgen -W "$candidates" -- "$current")
}
complete -o default -F _barnabasd barnabasd
