"""Checks that Python files parse, that what they import from each other exists, and that no test edits the import path.

The check is static, because some scripts are rarely run. It reports no unused names, so pytest's fixtures and hooks need no exception.
"""

import ast
import collections
import os

from source_tree import Finding

LIST_EDITS = {"append", "clear", "extend", "insert", "pop", "remove", "reverse", "sort"}
PATH_EDITORS = {"addsitedir", "syspath_prepend"}


def defined_names(body):
    """Yields every name bound at module level, including inside if, with, for and try statements."""
    todo = list(body)
    while todo:
        node = todo.pop()
        if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef)):
            yield node.name
        elif isinstance(node, (ast.Import, ast.ImportFrom)):
            for alias in node.names:
                yield alias.asname or alias.name.split(".")[0]
        elif isinstance(node, ast.Name):
            if isinstance(node.ctx, ast.Store):
                yield node.id
        else:
            todo.extend(ast.iter_child_nodes(node))


class Source:
    """A parsed file. Names are dotted and absolute, such as tests.support.cluster.Cluster."""

    def __init__(self, path, text, modules):
        self.path = path
        syntax = ast.parse(text)
        self.defined = set(defined_names(syntax.body))
        self.nodes = collections.defaultdict(list)
        for node in ast.walk(syntax):
            self.nodes[type(node)].append(node)
        self.imports = []  # (name, line)
        self.aliases = {}
        for node in self.nodes[ast.Import]:
            for alias in node.names:
                bound = alias.name if alias.asname else alias.name.split(".")[0]
                self.imports.append((self.resolve(alias.name, 0, modules), node.lineno))
                self.aliases[alias.asname or bound] = self.resolve(bound, 0, modules)
        for node in self.nodes[ast.ImportFrom]:
            for alias in node.names:
                name = self.resolve(f"{node.module}.{alias.name}" if node.module else alias.name, node.level, modules)
                self.imports.append((name, node.lineno))
                self.aliases[alias.asname or alias.name] = name
        shadowed = {node.id for node in self.nodes[ast.Name] if isinstance(node.ctx, ast.Store)}
        for name in shadowed | {node.arg for node in self.nodes[ast.arg]}:
            self.aliases.pop(name, None)

    def resolve(self, name, level, modules):
        """Makes an imported name absolute. `level` counts its leading dots. Only a script outside a package sees its own folder."""
        parts = self.path.split("/")
        if level:
            return ".".join(parts[:-level] + [name])
        folder = parts[:-1]
        if ".".join(folder + name.split(".")[:1]) in modules and ".".join(folder + ["__init__"]) not in modules:
            return ".".join(folder + [name])
        return name

    def name_of(self, node):
        """Returns the name of an expression such as a.b.c if `a` is imported, or else None."""
        if isinstance(node, ast.Attribute):
            owner = self.name_of(node.value)
            return owner and f"{owner}.{node.attr}"
        return self.aliases.get(node.id) if isinstance(node, ast.Name) else None

    def used_names(self):
        yield from self.imports
        for node in self.nodes[ast.Attribute]:
            if name := self.name_of(node):
                yield name, node.lineno

    def path_edits(self):
        """Yields the lines that change sys.path."""
        for node in self.nodes[ast.Attribute]:
            if node.attr in PATH_EDITORS or node.attr in LIST_EDITS and self.name_of(node.value) == "sys.path":
                yield node.lineno
            elif not isinstance(node.ctx, ast.Load) and self.name_of(node) == "sys.path":
                yield node.lineno
        for node in self.nodes[ast.Subscript]:
            if not isinstance(node.ctx, ast.Load) and self.name_of(node.value) == "sys.path":
                yield node.lineno


def module_name(path):
    return os.path.splitext(path)[0].replace("/", ".")


def steps(name):
    """Yields ("a", "b") and ("a.b", "c") for "a.b.c"."""
    parts = name.split(".")
    for count in range(1, len(parts)):
        yield ".".join(parts[:count]), parts[count]


def check_python(tree):
    paths = list(tree.python_files())
    modules = {module_name(path) for path in paths if path.endswith(".py")}
    exports = collections.defaultdict(set)
    for module in modules:
        for package, member in steps(module):
            exports[package].add(member)
    uses = set()
    for path in paths:
        try:
            source = Source(path, tree.text(path), modules)
        except SyntaxError as error:
            yield Finding("python", path, error.lineno, "Python syntax error", error.msg)
            continue
        if path.endswith(".py"):
            exports[module_name(path).removesuffix(".__init__")] |= source.defined
        uses.update((path, line, *step) for name, line in source.used_names() for step in steps(name))
        if path.startswith("tests/"):
            for line in sorted(source.path_edits()):
                yield Finding("sys-path", path, line, "the file edits sys.path",
                              "import from the repository root, and run a program as python3 -m tests.FOLDER.NAME")
    for path, line, module, member in sorted(uses):
        if module in exports and member not in exports[module] and not member.startswith("__"):
            yield Finding("python", path, line, f"module {module} does not define {member}", "correct the name or the import")


CHECKS = [check_python]
