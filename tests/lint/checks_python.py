"""Checks that Python files parse, and that the names they import from each other exist."""

import ast
import os

from source_tree import Finding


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


def imported_names(module, known):
    """Yields (module, name, line) for each "from m import x" or "m.x" where m is a module in `known`."""
    aliases = {}
    for node in ast.walk(module):
        if isinstance(node, ast.ImportFrom) and node.module in known:
            for alias in node.names:
                yield node.module, alias.name, node.lineno
        elif isinstance(node, ast.Import):
            aliases.update((alias.asname or alias.name, alias.name)
                          for alias in node.names if alias.name in known)
    shadowed = {node.id for node in ast.walk(module)
                   if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store)}
    shadowed |= {node.arg for node in ast.walk(module) if isinstance(node, ast.arg)}
    for node in ast.walk(module):
        if isinstance(node, ast.Attribute) and isinstance(node.value, ast.Name) \
                and node.value.id in aliases and node.value.id not in shadowed:
            yield aliases[node.value.id], node.attr, node.lineno


def check_python(tree):
    """Finds broken imports statically, because some test scripts are rarely run."""
    modules = {}
    exports = {}
    for path in tree.python_files():
        try:
            modules[path] = ast.parse(tree.text(path))
        except SyntaxError as error:
            yield Finding("python", path, error.lineno, "Python syntax error", error.msg)
            continue
        if path.endswith(".py"):
            name = os.path.basename(path)[:-len(".py")]
            exports.setdefault(name, set()).update(defined_names(modules[path].body))
    for path, module in modules.items():
        for name, wanted, line in imported_names(module, exports):
            if wanted not in exports[name] and not wanted.startswith("__"):
                yield Finding("python", path, line, f"module {name} does not define {wanted}",
                              "correct the name or the import")


CHECKS = [check_python]
