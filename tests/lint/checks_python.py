"""Checks of Python files: they parse, and what they take from each other is there."""

import ast
import os

from tree import Finding


def names_made(body):
    """What a module offers: every name that its own level binds, inside if, with, for and try too."""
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


def names_taken(module, known):
    """(module, name, line) of each use of a known module: "from m import x", "m.x"."""
    called = {}
    for node in ast.walk(module):
        if isinstance(node, ast.ImportFrom) and node.module in known:
            for alias in node.names:
                yield node.module, alias.name, node.lineno
        elif isinstance(node, ast.Import):
            called.update((alias.asname or alias.name, alias.name)
                          for alias in node.names if alias.name in known)
    bound_again = {node.id for node in ast.walk(module)
                   if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store)}
    bound_again |= {node.arg for node in ast.walk(module) if isinstance(node, ast.arg)}
    for node in ast.walk(module):
        if isinstance(node, ast.Attribute) and isinstance(node.value, ast.Name) \
                and node.value.id in called and node.value.id not in bound_again:
            yield called[node.value.id], node.attr, node.lineno


def check_python(tree):
    """A test that cannot be imported fails only where it runs, and some run for long or seldom."""
    modules = {}
    offers = {}
    for path in tree.python_files():
        try:
            modules[path] = ast.parse(tree.text(path))
        except SyntaxError as error:
            yield Finding("python", path, error.lineno, "Python cannot read it", error.msg)
            continue
        if path.endswith(".py"):
            name = os.path.basename(path)[:-len(".py")]
            offers.setdefault(name, set()).update(names_made(modules[path].body))
    for path, module in modules.items():
        for name, wanted, line in names_taken(module, offers):
            if wanted not in offers[name] and not wanted.startswith("__"):
                yield Finding("python", path, line, f"{name} has no {wanted}",
                              "name what is there")


CHECKS = [check_python]
