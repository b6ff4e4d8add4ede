#compdef barnabasd
# Zsh completion for barnabasd. The options and setting names come from the program's own help.
local program=${~words[1]} previous=$words[CURRENT-1]
local subcommand=${words[(r)(dev|setup|format|recover-quorum|dump-log|verify)]}
if [[ $previous == --set ]]; then
    compadd -S = -- $($program --help=settings | sed -nE '/^TOPIC /q; s/^([a-z][a-z0-9._]*) =.*/\1/p')
elif compset -P '*=' || $program $subcommand --help | grep -qE -- "^  ${previous//[^a-z-]/} [A-Z]"; then
    _files
else
    compadd -- dev setup format recover-quorum dump-log verify $($program $subcommand --help | sed -nE 's/^  (--[a-z-]+).*/\1/p')
fi
