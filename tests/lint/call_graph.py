"""Finds the call cycles between the files of a module.

The object files say which file defines each symbol, and which files need it. An optimizer drops unreachable calls, so the calls
in the source are added, including those in the macros and inline functions of the module's headers. Builds can then differ only if
unreachable code is a file's sole use of another, and that use is not a call by name.
"""

import collections
import re

from source_tree import CALL

MACRO = re.compile(r"#define (\w+)((?:.*\\\n)*.*)")


def search(graph, starts):
    """Searches breadth first, and maps each node that at least one edge leads to, to its predecessor."""
    previous = {}
    queue = collections.deque(starts)
    while queue:
        node = queue.popleft()
        for successor in graph.get(node, ()):
            if successor not in previous:
                previous[successor] = node
                queue.append(successor)
    return previous


class Cycle:
    """A largest set of files that all reach each other: a strongly connected component."""

    def __init__(self, paths, graph):
        self.paths = paths
        self.graph = graph

    def explain(self, path):
        """Returns the shortest chain of uses that leads from `path` back to it."""
        previous = search(self.graph, [path])
        chain = []
        used = path
        while not chain or used != path:
            user = previous[used]
            chain.append(f"{user} uses {self.graph[user][used]}")
            used = user
        return ", ".join(reversed(chain))


def header_expansions(tree, module):
    """Maps each macro and inline function of the module's headers to the names that it calls."""
    expansions = collections.defaultdict(set)
    for path in tree.c_files():
        if path.endswith(".h") and path.startswith(module.folder + "/"):
            inline = [(function.name, function.body) for function in tree.functions(path)]
            for name, body in MACRO.findall(tree.code(path)) + inline:
                expansions[name].update(CALL.findall(body))
    return expansions


def file_graph(tree, module):
    """Returns {file: {file that it uses: one of the symbols}}, without generated files."""
    sources = set(module.objects.values()).intersection(tree.c_files())
    defined, undefined = tree.symbols[module.name]
    expansions = header_expansions(tree, module)
    graph = {}
    for path in sorted(sources):
        own = {function.name for function in tree.functions(path)}
        names = {name for function in tree.functions(path) for name in CALL.findall(function.body)} - own
        names.update(search(expansions, names & expansions.keys()))
        names.update(name for name, users in undefined.items() if path in users)
        graph[path] = {defined[name]: name for name in sorted(names & defined.keys()) if defined[name] != path}
    return graph


def file_cycles(tree, module):
    graph = file_graph(tree, module)
    reached = {path: search(graph, [path]) for path in graph}
    for path in graph:
        component = {other for other in reached[path] if path in reached.get(other, ())}
        if component and path == min(component):
            yield Cycle(component, graph)
