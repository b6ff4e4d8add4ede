"""Divides the C files of each module into groups that can be compiled as one translation unit (a unity build).

    unity_groups.py SOURCE_DIR LIST_FILE

Each line of LIST_FILE holds a module's name and its C files, separated by semicolons. The output is CMake code, with one call of
unity_group(MODULE NUMBER FILE...) for each group.

Files that give one name different meanings never share a group, so static names need not be unique. Definitions are recognized by
the layout that clang-format gives them. Names that macros build, and those in system headers, are not seen. The groups depend only on
the sources, so tests/lint/compiler_warnings.sh reports such a clash; rename one of the two to resolve it.
"""
import functools
import os
import re
import sys

GROUP_MAX_BYTES = 200_000  # Larger groups save little more, and leave cores idle at the end of a build.

COMMENT_OR_LITERAL = re.compile(r'''/\*.*?\*/|"[^"\\\n]*(?:\\.[^"\\\n]*)*"|'\\?.\'''', re.DOTALL)
INCLUDE = re.compile(r'#include "(.*)"')
FUNCTION = re.compile(r'\n(?:\w[\w *]*[ *])?([a-z]\w*)\(')
DEFINED_BY_MACRO = re.compile(r'\nDEFINE_\w+\((\w+)')
FUNCTION_POINTER = re.compile(r'\(\*(\w+)\)\(')
TAG = re.compile(r'(?:struct|union|enum) (\w+) \{')
ENUM_BODY = re.compile(r'\n(?:static |typedef )?enum[ \w]*\{([^}]*)')
ENUMERATOR = re.compile(r'(?:^|,)\s*(\w+)')
MACRO = re.compile(r'\n#define (\w+)')
VARIABLE_OR_TYPEDEF = re.compile(r'\n(?:static|typedef|\} )[\w\s*]*?(?:\(\*(?:const )?)?\b(\w+)(?: =|[\[;)])')
ATTRIBUTE = re.compile(r'__attribute__\(\(.*?\)\)+\s*')
WORD_SEPARATORS = {code: ' ' for code in range(128) if not chr(code).isalnum() and chr(code) != '_'}


class Source:
    """The names in one C file or header."""

    def __init__(self, path):
        with open(path, encoding='utf-8') as file:
            text = file.read()
        code = ATTRIBUTE.sub('', COMMENT_OR_LITERAL.sub('', '\n' + text))
        self.size, self.includes = len(text), INCLUDE.findall(text)
        self.words = set(code.translate(WORD_SEPARATORS).split())
        self.function_pointers = set(FUNCTION_POINTER.findall(code))  # Only these can shadow a function.
        # Another file must not even use these for a local variable, which would be replaced or would shadow them.
        self.reserved = {*MACRO.findall(code), *VARIABLE_OR_TYPEDEF.findall(code), *ENUMERATOR.findall(','.join(ENUM_BODY.findall(code)))}
        self.declared = {*self.reserved, *FUNCTION.findall(code), *DEFINED_BY_MACRO.findall(code), *('tag ' + tag for tag in TAG.findall(code))}


@functools.lru_cache(maxsize=None)
def read_header(root, name):
    """Returns None for a generated header."""
    path = os.path.join(root, name)
    return Source(path) if os.path.exists(path) else None


class Group:
    """C files and the headers that they include. A new group holds one file."""

    def __init__(self, root, path):
        source = Source(path)
        self.paths, self.first, self.size, self.reserved = [path], source, source.size, source.reserved
        self.headers, self.private, names = set(), source.declared, list(source.includes)
        while names:
            header = read_header(root, names.pop())
            if header and header not in self.headers:
                self.headers.add(header)
                self.private = self.private - header.declared
                names += header.includes

    def names_unknown_to(self, other):
        return self.private.union(*(header.declared for header in self.headers - other.headers))

    def can_append(self, other):
        """`other` holds one file."""
        return (self.size + other.size <= GROUP_MAX_BYTES and self.reserved.isdisjoint(other.first.words)
                and self.private.isdisjoint(other.first.function_pointers)
                and all(self.reserved.isdisjoint(header.words) for header in other.headers - self.headers)
                and self.names_unknown_to(other).isdisjoint(other.names_unknown_to(self)))

    def append(self, other):
        self.paths += other.paths
        self.size += other.size
        self.headers |= other.headers
        self.private |= other.private
        self.reserved |= other.reserved


def divide(root, paths):
    """Returns lists of paths. The files of a list must be compiled in that order, which is their order in `paths`."""
    groups = []
    for single in (Group(root, path) for path in paths):
        group = next((group for group in groups if group.can_append(single)), None)
        if group:
            group.append(single)
        else:
            groups.append(single)
    return [group.paths for group in groups]


def main(root, list_path):
    with open(list_path, encoding='utf-8') as file:
        for module, *paths in (line.split(';') for line in file.read().splitlines()):
            for number, group in enumerate(divide(root, paths)):
                print('unity_group(%s %d %s)' % (module, number, ' '.join('[[%s]]' % path for path in group)))


if __name__ == '__main__':
    main(*sys.argv[1:])
