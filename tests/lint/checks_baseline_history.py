"""Checks that no baseline is higher than in any earlier commit, so that a raise fails until it is taken back.

The comparison follows first parents, back to the parent of the commit that added this file. An entry may follow its code:

- A file is the same if git reports a rename, or if one commit moves it to another folder under the same name.
- A function is the same if its entry replaces one with the same name or in the same file.
"""

import collections
import os
import subprocess

from call_graph import search
from checks_complexity import BRANCHES, CYCLES, PRODUCT, recorded_cycles, recorded_functions
from source_tree import Finding

THIS_FILE = "tests/lint/checks_baseline_history.py"
NAME_STATUS = ("--find-renames", "-l0", "--diff-filter=ADR", "--name-status")
MOVED = "; if the code only moved, rename it in a commit that changes nothing else"

Version = collections.namedtuple("Version", "commit functions cycles")


def git(tree, *arguments, check=True):
    """Naming the repository keeps git from using an enclosing one, and from refusing one that another user owns."""
    return subprocess.run(["git", "--git-dir=.git", "--work-tree=.", "--no-optional-locks", *arguments],
                          cwd=tree.root, capture_output=True, text=True, errors="replace", check=check)


def log(tree, *arguments):
    return git(tree, "log", "--first-parent", "--no-follow", "--no-show-signature", "--format=%h", *arguments).stdout


def why_no_history(tree):
    if not os.path.exists(os.path.join(tree.root, ".git")):
        return "the source tree is not a git checkout"
    try:
        result = git(tree, "rev-parse", "--verify", "HEAD", check=False)
    except FileNotFoundError:
        return "git is not installed"
    return f"git cannot read the history ({' '.join(result.stderr.split())})" if result.returncode else None


def find_first_commit(tree):
    """Returns the oldest commit to compare with, and whether a shallow clone may hide older ones."""
    added = log(tree, "--diff-filter=A", "--", THIS_FILE).split()
    if not added:
        return log(tree, "-1").strip(), False
    first = log(tree, "-2", added[-1]).split()[-1]
    return first, first == added[-1] and git(tree, "rev-parse", "--is-shallow-repository").stdout.strip() == "true"


def has_baselines(tree, commit):
    return len(git(tree, "ls-tree", commit, BRANCHES, CYCLES).stdout.splitlines()) == 2


def read_version(tree, commit):
    branches, cycles = (git(tree, "cat-file", "blob", f"{commit}:{path}").stdout for path in (BRANCHES, CYCLES))
    return Version(commit, recorded_functions(branches), recorded_cycles(cycles))


def find_file_moves(tree, first):
    """Maps each path to those that it was moved to, in a commit after `first` or in the working tree."""
    untracked = git(tree, "ls-files", "--others", "--", *PRODUCT).stdout.splitlines()
    listing = log(tree, *NAME_STATUS, f"{first}..HEAD", "--", *PRODUCT) + "uncommitted\n"
    listing += git(tree, "diff-index", *NAME_STATUS, "HEAD", "--", *PRODUCT).stdout + "".join(f"A\t{path}\n" for path in untracked)
    moves = collections.defaultdict(set)
    namesakes = collections.defaultdict(lambda: {"A": set(), "D": set()})
    commit = None
    for status, *paths in (line.split("\t") for line in listing.splitlines() if line):
        if not paths:
            commit = status
        elif status.startswith("R"):
            moves[paths[0]].add(paths[1])
        else:
            namesakes[commit, os.path.basename(paths[0])][status].add(paths[0])
    for paths in namesakes.values():
        for deleted in paths["D"]:
            moves[deleted] |= paths["A"]
    return moves


def with_successors(moves, item):
    return {item, *search(moves, [item])}


def find_function_moves(versions, file_moves):
    """Maps each (path, name) to the entries that replaced it. In each version, one entry replaces at most one other."""
    moves = collections.defaultdict(set)
    for older, newer in zip(versions, versions[1:]):
        removed = sorted(older.functions.keys() - newer.functions.keys(), key=older.functions.get, reverse=True)
        added = sorted(newer.functions.keys() - older.functions.keys(), key=newer.functions.get, reverse=True)
        for is_same in (lambda old, new: new[1] == old[1], lambda old, new: new[0] in with_successors(file_moves, old[0])):
            for old in list(removed):
                if new := next((new for new in added if is_same(old, new)), None):
                    moves[old].add(new)
                    removed.remove(old)
                    added.remove(new)
    return moves


def raised_functions(old, now, moves):
    """Yields (line, problem) for each entry of `now` that `old` does not allow."""
    limits = {key: count for key, (count, _) in old.functions.items()}
    for key in old.functions.keys() - now.functions.keys():
        for successor in [new for new in search(moves, [key]) if new in now.functions and new not in limits][:1]:
            limits[successor] = limits[key]
    for (path, name), (count, line) in now.functions.items():
        if (path, name) not in limits:
            yield line, f"{name} in {path} has no entry in commit {old.commit}"
        elif count > limits[path, name]:
            yield line, f"{name} in {path} may have {count} branches, but only {limits[path, name]} in commit {old.commit}"


def raised_cycles(old, now, moves):
    allowed = [(len(paths), set().union(*(with_successors(moves, path) for path in paths))) for paths in old.cycles.values()]
    for line, paths in now.cycles.items():
        if not any(len(paths) <= size and paths <= names for size, names in allowed):
            nearest = min((paths - entry for entry in old.cycles.values()), key=len, default=paths)
            yield line, f"this call cycle does not include {', '.join(sorted(nearest))} in commit {old.commit}"


def check_history(tree):
    if reason := why_no_history(tree):
        yield Finding("history", "tests/lint", 1, f"the baselines were not compared with any commit, because {reason}",
                      "run the lint in a full clone to find a raised baseline")
        return
    first, is_cut_off = find_first_commit(tree)
    if is_cut_off:
        yield Finding("history", "tests/lint", 1,
                      f"the baselines were not compared with the commits before {first}, because the clone is shallow",
                      "run git fetch --unshallow")
    commits = [first] + log(tree, "--reverse", f"{first}..HEAD", "--", BRANCHES, CYCLES).split()
    versions = [read_version(tree, commit) for commit in commits if has_baselines(tree, commit)]
    now = Version(None, recorded_functions(tree.text(BRANCHES)), recorded_cycles(tree.text(CYCLES)))
    file_moves = find_file_moves(tree, first)
    function_moves = find_function_moves(versions + [now], file_moves)
    for path, find_raised, moves, remedy in ((BRANCHES, raised_functions, function_moves, "split the function"),
                                             (CYCLES, raised_cycles, file_moves, "take the files out of the cycle")):
        # Each entry is reported once, against the newest commit that forbids it.
        problems = {line: problem for old in versions for line, problem in find_raised(old, now, moves)}
        for line, problem in sorted(problems.items()):
            yield Finding("raised-baseline", path, line, problem, f"restore the baseline and {remedy}{MOVED}")


CHECKS = [check_history]
