"""Checks that module dependencies are acyclic, and that includes and symbols follow the declared dependencies."""

import graphlib
import os
import re
import subprocess

from source_tree import Finding

INCLUDE = re.compile(r'\s*#\s*include\s+"([^"]+)"')
KIND_TEST = re.compile(r'[=!]= &action_\w+|strcmp\((\S*(entry|r)->kind|\S*ops\S*->name|action_name\(\S*\)), "')
NET_USERS = ("broker/os", "console", "tests")
MODULES_WITHOUT_FILE_CYCLES = ("controller",)


def check_parent_includes(tree):
    for path in tree.c_files():
        for number, line in tree.lines(path):
            match = INCLUDE.match(line)
            if match and ".." in match.group(1).split("/"):
                yield Finding("include-parent", path, number, f'"{match.group(1)}" contains ".."',
                              "use a path from the repository root")


def check_dependencies(tree):
    for module in tree.modules.values():
        where = module.folder + "/CMakeLists.txt"
        for used in module.uses:
            if used in tree.modules and module.name in tree.closure(used):
                yield Finding("cycle", where, 1, f"{module.name} uses {used}, which uses {module.name}",
                              "break the cycle with a callback from the lower module")
            folder = tree.modules[used].folder if used in tree.modules else ""
            if module.folder.startswith("common/") and folder and not folder.startswith("common/"):
                yield Finding("upward", where, 1, f"{module.name} uses {used}, which is outside common/",
                              "common/ must not depend on other folders")
            if module.folder.startswith("broker/") and folder.startswith(("console", "tests")):
                yield Finding("upward", where, 1, f"{module.name} uses {used}",
                              "the broker must not depend on the console or on tests")
            if module.folder.startswith("console") and folder.startswith("broker/"):
                yield Finding("upward", where, 1, f"{module.name} uses {used}",
                              "the console must not depend on broker code")
            if used == "net" and not module.folder.startswith(NET_USERS):
                yield Finding("upward", where, 1, f"{module.name} uses net",
                              "access the network through broker/env")


def check_includes(tree):
    for path in tree.c_files():
        modules = tree.modules_of(path)
        reached = set().union(*(tree.closure(module.name) for module in modules))
        for number, line in tree.lines(path):
            match = INCLUDE.match(line)
            if not match or ".." in match.group(1):
                continue
            included = match.group(1)
            if path.startswith("console/") and included.startswith("broker/"):
                yield Finding("include", path, number, f'"{included}" is included by the console',
                              "the console must not depend on broker code")
                continue
            if not modules:
                continue
            others = [other.name for other in tree.modules_of(included)]
            if not others:
                yield Finding("include", path, number, f'"{included}" is in no module',
                              "use a path from the repository root, or give its folder a module()")
            elif not reached.intersection(others):
                yield Finding("include", path, number,
                              f'"{included}": {modules[0].name} does not use {others[0]}',
                              f"add {others[0]} to USES if it is a lower layer, or else use a callback")


def symbols(archive):
    """Returns two maps for a static library: from a symbol to the file that defines it, and to the files using it."""
    done = subprocess.run(["nm", "-P", "-g", archive], capture_output=True, text=True, check=True)
    defined = {}
    undefined = {}
    member = ""
    for line in done.stdout.split("\n"):
        head = re.match(r".*\[(.*)\]:$", line)
        fields = line.split()
        if head:
            member = head.group(1).removesuffix(".o")
        elif len(fields) >= 2 and fields[1] in "Uvw":
            undefined.setdefault(fields[0], []).append(member)
        elif len(fields) >= 2:
            defined[fields[0]] = member
    return defined, undefined


def check_symbols(tree):
    tables = {}
    for module in tree.modules.values():
        if not os.path.exists(module.archive):
            yield Finding("symbol", module.folder + "/CMakeLists.txt", 1,
                          f"{module.archive} is not built", "build all targets first")
            continue
        tables[module.name] = symbols(module.archive)
    for name, (own, undefined) in sorted(tables.items()):
        closure = tree.closure(name)
        for symbol, users in sorted(undefined.items()):
            definers = [other for other, table in tables.items() if symbol in table[0]]
            if symbol not in own and definers and not closure.intersection(definers):
                yield Finding("symbol", f"{tree.modules[name].folder}/{users[0]}", 1,
                              f"{symbol} is in {definers[0]}, which {name} does not use",
                              f"add {definers[0]} to USES if it is a lower layer, or else use a callback",
                              symbol)


def check_file_cycles(tree):
    for module in tree.modules.values():
        if module.name not in MODULES_WITHOUT_FILE_CYCLES or not os.path.exists(module.archive):
            continue
        defined, undefined = symbols(module.archive)
        if any(member.startswith("unity_") for member in defined.values()):
            continue  # A unity build hides the files. tests/run.sh checks an ordinary build.
        order = graphlib.TopologicalSorter()
        for symbol in sorted(undefined.keys() & defined.keys()):
            order.add(defined[symbol], *undefined[symbol])
        try:
            order.prepare()
        except graphlib.CycleError as error:
            yield Finding("cycle", module.folder + "/CMakeLists.txt", 1, " calls ".join(error.args[1]),
                          "move the shared function to a lower file, or else use a callback")


def check_action_kinds(tree):
    for path in tree.c_files():
        if path.startswith("console/") and not path.startswith("console/actions/kinds/"):
            for number, line in tree.lines(path):
                if KIND_TEST.search(line):
                    yield Finding("action-kind", path, number, "tests which kind an action is",
                                  "add an operation to struct action_ops, or a field to the plan")


CHECKS = [check_parent_includes, check_action_kinds]
MODULE_CHECKS = [check_dependencies, check_includes, check_symbols, check_file_cycles]
