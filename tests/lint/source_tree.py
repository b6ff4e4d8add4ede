"""Gives the lint checks access to the source tree's files and modules."""

import collections
import functools
import json
import os
import re
import subprocess

SKIPPED_DIRS = {"build", "barnabas-data", "__pycache__", "node_modules", "corpus"}
TEXT_ENDINGS = (".c", ".h", ".py", ".sh", ".cmake", ".txt", ".md", ".msg", ".ini", ".json", ".js")
COMMENT_OR_LITERAL = re.compile(r'''/\*.*?\*/|//[^\n]*|"[^"\\\n]*(?:\\.[^"\\\n]*)*"|'(?:\\.|[^'\\\n])*\'''', re.DOTALL)
CALL = re.compile(r"(?<![\w.>])(\w+)[ \t]*\(")
OBJECT_FILE = re.compile(r" -o (\S*CMakeFiles/([^/]+)\.dir/\S+\.o) ")

# `line` and `line_count` include the signature. `body` has no comments or literals.
Function = collections.namedtuple("Function", "name line line_count body")
# A module's global symbols: {symbol: source file that defines it} and {symbol: [source files that need it]}.
Symbols = collections.namedtuple("Symbols", "defined undefined")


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
    def blank(match):
        return "\n".join([" " * len(line) for line in match.group().split("\n")])

    return COMMENT_OR_LITERAL.sub(blank, text)


def line_of(match):
    return match.string.count("\n", 0, match.start()) + 1


def find_functions(code):
    """Yields each C function. A function's braces must be in the first column."""
    lines = code.split("\n")
    numbered = enumerate(lines, 1)
    head = []
    for number, line in numbered:
        line = line.rstrip()
        if line == "{":
            last = next((at for at, text in numbered if text.startswith("}")), len(lines))
            if name := re.search(r"(\w+)\s*\(", " ".join(head)):
                first = number - len(head)
                yield Function(name[1], first, last - first + 1, "\n".join(lines[number:last]))
            head = []
        elif not line or line[0] in "#}" or line.endswith(";") \
                or line.endswith((",", "{")) and not line[0].isspace() and "(" not in line:
            head = []
        else:
            head.append(line)


class Module:
    def __init__(self, name, folder, uses, archive):
        self.name = name
        self.folder = folder
        self.uses = uses
        self.archive = archive
        self.objects = {}  # Maps each object file to its source file.


class Tree:
    def __init__(self, root, build=None):
        self.root = root
        self.files = sorted(self._walk())
        self.modules = {}
        if build is not None:
            self._read_modules(os.path.join(build, "modules.txt"))
            self._read_objects(os.path.join(build, "compile_commands.json"))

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

    def _read_objects(self, path):
        """An archive cannot supply this list, because it omits the folders of its members."""
        with open(path, encoding="utf-8") as file:
            commands = json.load(file)
        root = os.path.realpath(self.root)
        for command in commands:
            output = OBJECT_FILE.search(command["command"])
            if output and output[2] in self.modules:
                source = os.path.relpath(os.path.realpath(command["file"]), root)
                self.modules[output[2]].objects[os.path.join(command["directory"], output[1])] = source

    def unbuilt_modules(self):
        return [module for module in self.modules.values()
                if not module.objects or not all(map(os.path.exists, [module.archive, *module.objects]))]

    @functools.cached_property
    def symbols(self):
        """Maps the name of each built module to its Symbols. One nm reads all objects, because it is slow to start."""
        unbuilt = self.unbuilt_modules()
        tables = {name: Symbols({}, {}) for name, module in self.modules.items() if module not in unbuilt}
        owners = {path: (table, source) for name, table in tables.items() for path, source in self.modules[name].objects.items()}
        listing = subprocess.check_output(["nm", "-A", "-P", "-g", *owners], text=True) if owners else ""
        for line in listing.splitlines():
            path, _, fields = line.rpartition(": ")
            symbol, kind = fields.split()[:2]
            table, source = owners[path]
            if kind in "Uvw":
                table.undefined.setdefault(symbol, []).append(source)
            else:
                table.defined[symbol] = source
        return tables

    @functools.cache
    def text(self, path):
        with open(os.path.join(self.root, path), encoding="utf-8", errors="replace") as f:
            return f.read()

    @functools.cache
    def code(self, path):
        return blank_comments_and_strings(self.text(path))

    @functools.cache
    def functions(self, path):
        return list(find_functions(self.code(path)))

    def lines(self, path):
        return enumerate(self.text(path).split("\n"), 1)

    def code_lines(self, path):
        return enumerate(self.code(path).split("\n"), 1)

    @functools.cache
    def c_files(self):
        return [p for p in self.files if p.endswith((".c", ".h"))]

    def markdown_files(self):
        return [p for p in self.files if p.endswith(".md")]

    def text_files(self):
        return [p for p in self.files
                if p.endswith(TEXT_ENDINGS) or p.startswith(".ci/")]

    def shell_files(self):
        for path in self.files:
            if path.endswith((".sh", ".bash")) or re.match(r"#!.*\b(ba|da)?sh\b", self.text(path)):
                yield path

    def python_files(self):
        for path in self.files:
            if path.endswith(".py") or "." not in os.path.basename(path) \
                    and re.match(r"#!.*\bpython", self.text(path)):
                yield path

    @functools.cache
    def modules_of(self, path):
        """Returns the modules of the deepest folder that contains `path`. Several modules may share a folder."""
        holding = [r for r in self.modules.values() if path.startswith(r.folder + "/")]
        deepest = max((len(r.folder) for r in holding), default=0)
        return [r for r in holding if len(r.folder) == deepest]

    @functools.cache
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
