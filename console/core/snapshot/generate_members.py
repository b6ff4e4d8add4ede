"""Generates the field rows of the snapshot's structs from their declarations; see field_row.h.

Usage: generate_members.py OUTPUT SOURCE...

The headers among the sources declare the structs.
For each STORED_TABLE and STORED_STRUCT in the other sources, the output has:

  MEMBER_STRUCT_NAME  The contents of the row of one member, for AT(NAME).
  MEMBERS_STRUCT      The rows of the members that the table does not name.
"""

import re
import sys
from dataclasses import dataclass
from pathlib import Path

COMMENT_OR_STRING = re.compile(r'/\*.*?\*/|("(?:\\.|[^"\\\n])*")', re.DOTALL)
TEXT_WITHOUT_BRACES = r'(?:"(?:\\.|[^"\\\n])*"|[^"{}])*+'
INNERMOST_TYPE = re.compile(rf'\b((?:struct|enum) \w+) \{{({TEXT_WITHOUT_BRACES})\}}')
DECLARATION = re.compile(r'((?:"(?:\\.|[^"\\])*"|[^";])+);')
MEMBER = re.compile(
    r'(?P<type>[\w *]+?[ *])(?P<name>\w+)(?P<array>\[.*?\])?(?: ROW\((?P<tag>\d+)(?:, (?P<rest>.*))?\))?'
)
TABLE = re.compile(r'^#define OWNER struct (\w+)(.*?)^#undef OWNER', re.DOTALL | re.MULTILINE)


@dataclass
class Member:
    type: str
    name: str
    is_array: bool
    tag: str | None  # None without a ROW.
    attributes: str


@dataclass
class Table:
    name: str
    named_members: set[str]


def without_comments(path: Path) -> str:
    return COMMENT_OR_STRING.sub(lambda match: match[1] or ' ', path.read_text(encoding='utf-8'))


class Generator:
    def __init__(self, sources: list[Path]) -> None:
        self.bodies: dict[str, list[str]] = {}
        self.tables: dict[str, Table] = {}
        for path in sources:
            if path.suffix == '.h':
                self.read_structs(without_comments(path))
            else:
                self.read_tables(without_comments(path))

    def read_structs(self, text: str) -> None:
        def take(match: re.Match[str]) -> str:
            self.bodies.setdefault(match[1], []).append(match[2])
            return match[1]

        count = 1
        while count > 0:  # A struct can define another within itself.
            text, count = INNERMOST_TYPE.subn(take, text)

    def read_tables(self, text: str) -> None:
        for struct, section in TABLE.findall(text):
            if match := re.search(r'(\w+) = STORED_TABLE\(', section):
                self.add_table(struct, Table(match[1], set(re.findall(r'\{AT\((\w+)\)', section))))
        for name, struct in re.findall(r'(\w+) =\s+STORED_STRUCT\((\w+)\)', text):
            self.add_table(struct, Table(name, set()))

    def add_table(self, struct: str, table: Table) -> None:
        if struct in self.tables:
            sys.exit(f'struct {struct} has two stored tables, {self.tables[struct].name} and {table.name}')
        self.tables[struct] = table

    def members_of(self, struct: str) -> list[Member]:
        bodies = self.bodies.get(f'struct {struct}', [])
        if len(bodies) != 1:
            sys.exit(
                f'a snapshot contains struct {struct}, which needs one definition in a header, and has {len(bodies)}'
            )
        members = []
        for declaration in DECLARATION.findall(bodies[0]):
            text = re.sub(r'\s*\n\s*', ' ', declaration.strip()).replace('( ', '(')
            text = re.sub(r'^FACTS_ROOM\(.*', 'char facts[] ROW(0, FIELD_FACTS)', text)
            match = MEMBER.fullmatch(text)
            if match is None:
                sys.exit(f'struct {struct}: cannot derive a field from `{text}`; declare one plain member at a time')
            members.append(
                Member(
                    match['type'].strip(), match['name'], match['array'] is not None, match['tag'], match['rest'] or ''
                )
            )
        return members

    def table_of(self, struct: str) -> str:
        if struct in self.tables:
            return f'&{self.tables[struct].name}'
        return f'&(struct field_table)TABLE_OF(struct {struct}, true, {self.rows_of(struct, set())})'

    def rows_of(self, struct: str, omitted: set[str]) -> str:
        rows = self.describe(struct).items()
        return ' '.join(f'{{{row}}},' for name, (row, is_needed) in rows if is_needed and name not in omitted)

    def describe(self, struct: str) -> dict[str, tuple[str, bool]]:
        """Maps each member to its row, and to whether copying the member's bytes is not enough."""
        members = self.members_of(struct)
        rows = {}
        for member, following in zip(members, [*members[1:], None], strict=True):
            kind, attributes = split_kind(member, following)
            if (
                member.is_array
                and member.tag not in (None, '0')
                and kind in ('FLAG', 'TEXT', 'NAME', 'BYTES', 'OPTIONAL')
            ):
                sys.exit(f'struct {struct}: the array {member.name} cannot be recorded; use a list of structs')
            place = 'ARRAY_IN' if member.is_array and kind != 'LOCAL' else 'MEMBER_IN'
            parts = [member.tag or '0', f'{place}(struct {struct}, {member.name})', f'FIELD_{kind}', attributes]
            is_needed = member.tag is not None or kind in ('TEXT', 'OPTIONAL', 'LIST')
            if kind in ('STRUCT', 'OPTIONAL', 'LIST'):
                inner = member.type.split()[1]
                parts.append(f'.of = {self.table_of(inner)}')
                is_needed = is_needed or inner in self.tables or self.rows_of(inner, set()) != ''
            if kind == 'LIST' and following is not None:
                parts.append(f'.count_offset = offsetof(struct {struct}, {following.name})')
            rows[member.name] = (', '.join(filter(None, parts)), is_needed)
        return rows

    def generate(self) -> str:
        lines = [f'/* Generated by {Path(__file__).name}. */', '#pragma once']
        for struct, table in sorted(self.tables.items()):
            rows = self.describe(struct)
            lines += [
                f'#define MEMBER_{struct}_{name} {row}'
                for name, (row, _) in rows.items()
                if name in table.named_members
            ]
            lines.append(f'#define MEMBERS_{struct} {self.rows_of(struct, table.named_members)}')
        return '\n'.join(lines) + '\n'


def suitable_kinds(member: Member, following: Member | None) -> list[str]:
    """Returns the kinds that suit the member's type. The first is the default."""
    if member.type == 'const char *':
        return ['TEXT', 'NAME']
    if member.type == 'struct uuid' or re.fullmatch(r'const struct \w+ \*', member.type):
        return ['BYTES']
    if re.fullmatch(r'struct \w+ \*', member.type):
        has_count = following is not None and following.type == 'int' and following.name.endswith('count')
        return ['LIST', 'OPTIONAL', 'LOCAL'] if has_count else ['OPTIONAL', 'LOCAL']
    if '*' in member.type:
        sys.exit(f'a snapshot cannot copy `{member.type}{member.name}`; use a list of structs')
    if member.type.startswith('struct'):
        return ['STRUCT', 'LOCAL']
    if member.type == 'bool':
        return ['FLAG', 'LOCAL']
    times = ['QUANTITY', 'TIME', 'TIME_OR_SENTINEL', 'SAMPLE_TIME'] if member.type == 'int64_t' else []
    return ['NUMBER', 'BOUNDED', 'LOCAL', 'FACTS', *times]


def split_kind(member: Member, following: Member | None) -> tuple[str, str]:
    """Returns the member's kind, and the other attributes of its ROW."""
    kinds = suitable_kinds(member, following)
    match = re.fullmatch(r'FIELD_(\w+)(?:, (.*))?', member.attributes)
    if match is None:
        return kinds[0], member.attributes
    if match[1] not in kinds:
        sys.exit(f'FIELD_{match[1]} does not suit `{member.type} {member.name}`; use one of {", ".join(kinds)}')
    return match[1], match[2] or ''


def main() -> None:
    output, *sources = map(Path, sys.argv[1:])
    text = Generator(sources).generate()
    if (
        not output.exists() or output.read_text(encoding='utf-8') != text
    ):  # Most changes of a source need no compilation.
        output.parent.mkdir(parents=True, exist_ok=True)
        output.write_text(text, encoding='utf-8')


if __name__ == '__main__':
    main()
