"""Gives the lint checks access to the source tree's files and modules."""

import os
import re

SKIPPED_DIRS = {"build", "barnabas-data", "__pycache__", "node_modules", "corpus"}
TEXT_ENDINGS = (".c", ".h", ".py", ".sh", ".cmake", ".txt", ".md", ".msg", ".ini", ".json", ".js")


class Finding:
    def __init__(self, rule, path, line, problem, remedy, name=""):
        self.rule = rule
        self.path = path
        self.line = line
        self.problem = problem
        self.remedy = remedy
        self.name = name

    def __str__(self):
        return f"{self.path}:{self.line}: {self.problem}: {self.remedy}"


def blank_comments_and_strings(text):
    """Replaces C comments and literals with spaces, preserving line and column numbers."""
    pattern = re.compile(
        r'/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])*\'', re.DOTALL)

    def blank(match):
        return re.sub(r"[^\n]", " ", match.group(0))

    return pattern.sub(blank, text)


class Module:
    def __init__(self, name, folder, uses, archive):
        self.name = name
        self.folder = folder
        self.uses = uses
        self.archive = archive


class Tree:
    def __init__(self, root, modules_path=None):
        self.root = root
        self.files = sorted(self._walk())
        self._texts = {}
        self.modules = {}
        if modules_path is not None:
            self._read_modules(modules_path)

    def _walk(self):
        for folder, dirs, names in os.walk(self.root):
            inside = os.path.relpath(folder, self.root)
            dirs[:] = [d for d in dirs if d not in SKIPPED_DIRS
                       and (not d.startswith(".") or (inside == "." and d in (".ci", ".github")))]
            for name in names:
                yield os.path.normpath(os.path.join(inside, name))

    def _read_modules(self, path):
        with open(path, encoding="utf-8") as lines:
            for line in lines:
                if line.strip():
                    name, folder, uses, archive = line.rstrip("\n").split("|")
                    self.modules[name] = Module(name, folder, uses.split(), archive)

    def text(self, path):
        if path not in self._texts:
            with open(os.path.join(self.root, path), encoding="utf-8", errors="replace") as f:
                self._texts[path] = f.read()
        return self._texts[path]

    def lines(self, path):
        return enumerate(self.text(path).split("\n"), 1)

    def code_lines(self, path):
        return enumerate(blank_comments_and_strings(self.text(path)).split("\n"), 1)

    def c_files(self):
        return [p for p in self.files if p.endswith((".c", ".h"))]

    def markdown_files(self):
        return [p for p in self.files if p.endswith(".md")]

    def text_files(self):
        return [p for p in self.files
                if p.endswith(TEXT_ENDINGS) or p.startswith(".ci/")]

    def shell_files(self):
        for path in self.text_files():
            if path.endswith(".sh") or re.match(r"#!.*\b(ba)?sh\b", self.text(path)):
                yield path

    def python_files(self):
        for path in self.files:
            if path.endswith(".py") or "." not in os.path.basename(path) \
                    and re.match(r"#!.*\bpython", self.text(path)):
                yield path

    def modules_of(self, path):
        """Returns the modules of the deepest folder that contains `path`. Several modules may share a folder."""
        holding = [r for r in self.modules.values() if path.startswith(r.folder + "/")]
        deepest = max((len(r.folder) for r in holding), default=0)
        return [r for r in holding if len(r.folder) == deepest]

    def closure(self, name):
        """Returns the names of a module and of its transitive dependencies."""
        seen = set()
        todo = [name]
        while todo:
            at = todo.pop()
            if at not in seen and at in self.modules:
                seen.add(at)
                todo.extend(self.modules[at].uses)
        return seen
