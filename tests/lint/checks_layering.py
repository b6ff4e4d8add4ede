"""Checks that module dependencies are acyclic, and that includes and symbols follow the declared dependencies."""

import itertools
import re

from call_graph import file_graph
from source_tree import Finding, line_of

INCLUDE = re.compile(r'#[ \t]*include[ \t]+"([^"\n]+)"')
VIEW_TEST = re.compile(r"[=!]= &view_(\w+)")
KIND_TEST = re.compile(r'[=!]= &action_\w+|strcmp\((\S*(entry|r)->kind|\S*ops\S*->name|action_name\(\S*\)), "')
NET_USERS = ("broker/os", "console", "tests")
# The subfolders or files of these folders are layers, lowest first. Their other files are above all layers.
LAYERS = {
    "broker/api/fetch": ("fetch_progress.c", "fetch_set.c", "fetch_session.c", "fetch_sessionless.c", "fetch_consumer.c",
                         "fetch_follower.c", "fetch_repair.c", "fetch_check.c", "fetch_reader.c", "fetch_pass.c", "fetch_response.c"),
    "broker/log": ("state", "files", "set_aside", "dir", "journal", "producers", "write", "repair", "append", "cleaner", "read",
                   "trim", "load", "scrub", "lifecycle", "move"),
    "broker/quorum": ("state", "format", "io", "leader", "roles", "storage", "outbound", "handlers"),
    "broker/replica": ("state", "leader", "follower", "partition", "manager"),
}


def includes(tree, path):
    """Yields (line, included path) for each #include with quotes."""
    text = tree.text(path)
    for match in INCLUDE.finditer(text):
        if not text[text.rfind("\n", 0, match.start()) + 1:match.start()].strip():
            yield line_of(match), match[1]


def check_parent_includes(tree):
    for path in tree.c_files():
        for number, included in includes(tree, path):
            if ".." in included.split("/"):
                yield Finding("include-parent", path, number, f'"{included}" contains ".."',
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
        for number, included in includes(tree, path):
            if ".." in included:
                continue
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


def check_symbols(tree):
    for module in tree.unbuilt_modules():
        yield Finding("symbol", module.folder + "/CMakeLists.txt", 1,
                      f"{module.archive} is not built", "build all targets first")
    for name, (own, undefined) in sorted(tree.symbols.items()):
        closure = tree.closure(name)
        for symbol in sorted(undefined.keys() - own.keys()):
            definers = [other for other, table in tree.symbols.items() if symbol in table.defined]
            if definers and not closure.intersection(definers):
                yield Finding("symbol", undefined[symbol][0], 1,
                              f"{symbol} is in {definers[0]}, which {name} does not use",
                              f"add {definers[0]} to USES if it is a lower layer, or else use a callback",
                              symbol)


def layer_of(folder, path):
    layers = LAYERS[folder]
    name = path[len(folder) + 1:].split("/")[0]
    return layers.index(name) if name in layers else len(layers)


def check_layers(tree):
    for module in tree.modules.values():
        folders = [folder for folder in LAYERS if (folder + "/").startswith(module.folder + "/")]
        graph = file_graph(tree, module) if folders and not tree.unbuilt_modules() else {}
        for folder, path in itertools.product(folders, graph):
            for used, symbol in graph[path].items():
                if path.startswith(folder + "/") and used.startswith(folder + "/") and layer_of(folder, used) > layer_of(folder, path):
                    yield Finding("layer", path, 1, f"{symbol} is in {used}, which is in a higher layer",
                                  "move one of the two functions, or else use a callback")


def check_action_kinds(tree):
    for path in tree.c_files():
        if path.startswith("console/") and not path.startswith("console/features/"):
            for number, line in tree.lines(path):
                if KIND_TEST.search(line):
                    yield Finding("action-kind", path, number, "tests which kind an action is",
                                  "add an operation to struct action_ops, or a field to the plan")


def check_view_identity(tree):
    """Only the file that defines a view may tell it from another."""
    for path in tree.c_files():
        if path.startswith("console/"):
            own = re.findall(r"(?m)^const struct view_ops view_(\w+) =", tree.text(path))
            for number, line in tree.lines(path):
                if any(name.lower() not in own for name in VIEW_TEST.findall(line)):
                    yield Finding("view-identity", path, number, "tests which view this is",
                                  "declare the difference in struct view_ops, such as the kind of its objects")


def check_backup_reach(tree):
    """broker/backup uses only the tier's declared interface."""
    for path in tree.c_files():
        if path.startswith("broker/backup/"):
            for number, included in includes(tree, path):
                if included == "broker/tier/tier_internal.h":
                    yield Finding("backup-reach", path, number, f'"{included}" is private', "use broker/tier/extension.h")


CHECKS = [check_parent_includes, check_action_kinds, check_view_identity, check_backup_reach]
MODULE_CHECKS = [check_dependencies, check_includes, check_symbols, check_layers]
