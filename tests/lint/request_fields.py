"""Names the request fields that no broker code reads, and the stale entries of unread_request_fields.txt.

    python3 -m tests.lint.request_fields BUILD

clang resolves every member access, so a member of another struct with the same name does not count. Neither does code that only
builds a request. A sender that reads its own request back does count, and an array counts only if it is reached through a pointer
to const or one of its elements is loaded. A field is checked once common/wire/api_versions.txt has one of its versions.
The exit status is 1 for a finding, and 77 if clang-query is not installed.
"""
import functools
import json
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

from common.wire import schema

CLANG_QUERY = 'clang-query-22'
LISTED = 'tests/lint/unread_request_fields.txt'

# A field is read if it is part of an expression that is const, is loaded, or becomes a pointer to const. Loading an array's count
# or a pointer to mutable data is not enough, because `request.topics.items[request.topics.count++].name = name` does both.
QUERY = (
    'set bind-root false',
    'let mutablePointer expr(hasType(hasCanonicalType(pointerType(pointee(unless(isConstQualified()))))))',
    'let constPointer expr(hasType(hasCanonicalType(pointerType(pointee(isConstQualified())))))',
    'let count memberExpr(member(hasName("count")), member(hasDeclContext(recordDecl(has(fieldDecl(hasName("items")))))))',
    'let load implicitCastExpr(hasCastKind("CK_LValueToRValue"), unless(mutablePointer), unless(hasSourceExpression(ignoringParenImpCasts(count))))',
    'let constant memberExpr(hasType(isConstQualified()))',
    'let read expr(anyOf(constant, load, castExpr(constPointer)))',
    'let unevaluated expr(anyOf(hasAncestor(unaryExprOrTypeTraitExpr()), hasAncestor(typeLoc())))',
    'let assigned expr(hasAncestor(binaryOperator(isAssignmentOperator(), hasLHS(hasDescendant(memberExpr(equalsBoundNode("use")))))))',
    'let field fieldDecl(hasDeclContext(recordDecl(matchesName("_request")))).bind("field")',
    'match memberExpr(member(field), memberExpr().bind("use"), anyOf(constant, hasAncestor(read)), unless(unevaluated), unless(assigned))',
)


def request_fields(root):
    """Returns {'STRUCT.FIELD'} for the implemented versions of all requests."""
    messages = [message for path in (root / 'common/wire/schema').glob('*.msg') for message in schema.parse(path)]
    implemented = schema.implemented_versions(root / 'common/wire/api_versions.txt', messages)

    def walk(message, struct, fields):
        first, last = implemented[message.name]
        for field in fields:
            if field.range[0] <= last and first <= field.range[1]:
                yield f'{struct}.{field.name}'
                if field.is_struct():
                    yield from walk(message, f'{message.name}_{field.type}', message.structs[field.type])
    return {name for message in messages if message.kind == 'request' for name in walk(message, message.name, message.fields)}


@functools.cache
def declarations(header):
    """Returns {line number: 'STRUCT.FIELD'} for a generated header. An array's declaration starts at its `struct {`."""
    text = Path(header).read_text()
    member = re.compile(r'^    (?:struct \{[^}]*\}|\w[^;]*?) \*?(\w+);', re.M)
    return {text.count('\n', 0, field.start()) + 1: f'{struct[1]}.{field[1]}'
            for struct in re.finditer(r'^struct (\w+) \{.*?^\};', text, re.M | re.S) for field in member.finditer(text, *struct.span())}


@functools.cache
def includes_a_request(root, path):
    for name in re.findall(r'^#include "(.*)"', path.read_text(), re.M):
        if name.startswith('common/wire/messages/'):
            if re.search(r'^request ', (root / 'common/wire/schema' / (Path(name).stem + '.msg')).read_text(), re.M):
                return True
        elif (root / name).exists() and includes_a_request(root, root / name):
            return True
    return False


def fields_read(sources, options):
    """Returns {'STRUCT.FIELD'} for the reads in the C files `sources`, given the compiler's options."""
    found = set()
    for start in range(0, len(sources), 20):  # clang-query keeps all its files in memory.
        done = subprocess.run([CLANG_QUERY, *(f'-c={line}' for line in QUERY), *sources[start:start + 20], '--', '-w', *options],
                              capture_output=True, text=True)
        errors = re.sub(r'(?m)^\[\d+/\d+\] Processing file .*\n', '', done.stderr)
        if done.returncode != 0 or errors:  # A file that does not compile leaves the status at 0.
            raise RuntimeError(f'{CLANG_QUERY} failed; is the build up to date?\n{errors or done.stdout}')
        for header, line in re.findall(r'^(.*/messages/\w+\.h):(\d+):\d+: note: "field" binds here', done.stdout, re.M):
            found.add(declarations(header).get(int(line)))
    return found - {None}


def broker_reads(root, build):
    commands = [entry for entry in json.loads((build / 'compile_commands.json').read_text())
                if {root / 'broker', root / 'common/wire'}.intersection(Path(entry['file']).resolve().parents)
                and includes_a_request(root, Path(entry['file']))]
    options = {word for entry in commands for word in shlex.split(entry['command'].replace('-isystem ', '-isystem'))
               if word.startswith(('-I', '-isystem', '-D', '-std='))}
    return fields_read(sorted({entry['file'] for entry in commands}), [*sorted(options), '-include', 'common/base/prelude.h'])


def findings(fields, read, listing):
    """Yields the problems, given the text of unread_request_fields.txt."""
    unexplained, has_reason = fields - read, False
    for number, line in enumerate(listing.splitlines(), 1):
        if not line.startswith(' '):
            has_reason = line.endswith('.') and not line.startswith('#')
            continue
        struct, *names = line.split()
        if not has_reason:
            yield f'{LISTED}:{number}: {struct} has no reason: write a sentence above it'
        for name in (f'{struct}.{name}' for name in names):
            if name not in unexplained:
                cause = 'is not a request field' if name not in fields else 'is read' if name in read else 'is listed twice'
                yield f'{LISTED}:{number}: {name} {cause}: remove the entry'
            unexplained.discard(name)
    for name in sorted(unexplained):
        yield f'no broker code reads {name}: handle the field, or give the reason in {LISTED}'


def skip_without_clang():
    if shutil.which(CLANG_QUERY) is None:
        print(f'skipped: needs {CLANG_QUERY}, which is in the package clang-tools-22')
        sys.exit(77)


def main(build):
    skip_without_clang()
    root = Path(__file__).resolve().parents[2]
    fields = request_fields(root)
    read = broker_reads(root, build)
    print(f'{len(fields)} request fields, of which {len(fields & read)} are read directly')
    return '\n'.join(findings(fields, read, (root / LISTED).read_text())) or None


if __name__ == '__main__':
    sys.exit(main(Path(sys.argv[1])) if len(sys.argv) == 2 else __doc__)
