"""Checks that the product's complex functions and call cycles match their baselines, which may only shrink."""

import os
import re
import textwrap

from call_graph import file_cycles
from source_tree import Finding

PRODUCT = ("broker/", "common/", "console/")
MAX_BRANCHES = 20
BRANCH = re.compile(r"\b(?:if|for|while|case|RETURN_IF_\w+|[A-Z_]*FOR_?EACH[A-Z_]*)\b|&&|\|\||\?")
BRANCHES = "tests/lint/baseline_branches.txt"
CYCLES = "tests/lint/baseline_cycles.txt"
LOWER = "run tests/lint/lint.py --lower-baselines . build/dev"


def read_baseline(text):
    """Yields (line, words) for each entry. An indented line continues an entry."""
    for entry in re.finditer(r"(?m)^[^#\s].*(?:\n .*)*", text):
        yield text.count("\n", 0, entry.start()) + 1, entry.group().split()


def write_baseline(tree, path, entries):
    lines = [line for _, line in tree.lines(path) if line.startswith("#")]
    for words in sorted(entries):
        lines += textwrap.wrap(" ".join(words), 120, subsequent_indent="    ", break_on_hyphens=False)
    with open(os.path.join(tree.root, path), "w", encoding="utf-8") as file:
        file.writelines(line + "\n" for line in lines)


def complex_functions(tree):
    """Maps (path, name) to (branches, line) for the functions above the limit."""
    found = {}
    for path in tree.c_files():
        if path.startswith(PRODUCT):
            for function in tree.functions(path):
                count = 1 + len(BRANCH.findall(function.body))
                if count > MAX_BRANCHES:
                    key = path, function.name
                    found[key] = max(found.get(key, (0, 0)), (count, function.line))
    return found


def recorded_functions(text):
    """Maps (path, name) to (branches, line of the entry)."""
    return {(path, name): (int(count), line) for line, (path, name, count) in read_baseline(text)}


def check_branches(tree):
    actual = complex_functions(tree)
    recorded = recorded_functions(tree.text(BRANCHES))
    for (path, name), (count, line) in actual.items():
        limit, _ = recorded.get((path, name), (MAX_BRANCHES, 0))
        if count > limit:
            yield Finding("branches", path, line, f"{name} has {count} branches, and may have {limit}",
                          f"split it or use a table; if it was only moved or renamed, correct its entry in {BRANCHES}")
    for (path, name), (limit, line) in recorded.items():
        if (path, name) not in actual or actual[path, name][0] < limit:
            yield Finding("baseline", BRANCHES, line, f"{name} in {path} no longer has {limit} branches", LOWER)


def product_cycles(tree):
    return [cycle for module in tree.modules.values() if (module.folder + "/").startswith(PRODUCT)
            for cycle in file_cycles(tree, module)]


def recorded_cycles(text):
    """Maps the line of each entry to its set of paths."""
    return {line: {folder.removesuffix(":") + "/" + name for name in names}
            for line, (folder, *names) in read_baseline(text)}


def cycle_entry(paths):
    folder = os.path.commonpath(paths)
    return [folder + ":"] + sorted(os.path.relpath(path, folder) for path in paths)


def check_cycles(tree):
    if tree.unbuilt_modules():
        return  # check_symbols reports them.
    actual = product_cycles(tree)
    recorded = recorded_cycles(tree.text(CYCLES))
    for cycle in actual:
        added = min((cycle.paths - paths for paths in recorded.values()), key=len, default=cycle.paths)
        if added:
            yield Finding("file-cycle", min(added), 1,
                          f"a call cycle now includes {', '.join(sorted(added))} ({cycle.explain(min(added))})",
                          "move the shared function to a lower file, or else use a callback; "
                          f"if a file was only renamed, correct its entry in {CYCLES}")
    for line, paths in recorded.items():
        if not any(paths <= cycle.paths for cycle in actual):
            yield Finding("baseline", CYCLES, line, "this call cycle has shrunk", LOWER)


def lower_baselines(tree):
    """Rewrites both baselines, without adding or raising an entry. All modules must be built."""
    actual = complex_functions(tree)
    write_baseline(tree, BRANCHES, [[*key, str(min(limit, actual[key][0]))]
                                    for key, (limit, _) in recorded_functions(tree.text(BRANCHES)).items() if key in actual])
    recorded = recorded_cycles(tree.text(CYCLES)).values()
    remaining = [cycle.paths & paths for cycle in product_cycles(tree) for paths in recorded]
    write_baseline(tree, CYCLES, [cycle_entry(paths) for paths in remaining if len(paths) > 1])


CHECKS = [check_branches]
MODULE_CHECKS = [check_cycles]
