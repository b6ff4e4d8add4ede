"""Tests the generator that derives the snapshot's field rows from the declarations of its structs."""

import subprocess
import sys
from pathlib import Path

import pytest

GENERATOR = Path(__file__).parents[3] / 'console/core/snapshot/generate_members.py'


def generate(folder, members):
    (folder / 'a.h').write_text(f'struct b {{ const char *text; }};\nstruct a {{\n{members}\n}};\n')
    (folder / 'fields.c').write_text('struct field_table a_fields = STORED_STRUCT(a);\n')
    command = [sys.executable, GENERATOR, 'members.h', 'a.h', 'fields.c']
    result = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    return result.stderr if result.returncode != 0 else (folder / 'members.h').read_text()


@pytest.mark.parametrize(
    ('members', 'expected'),
    [
        ('const char *name; /* A; b. */', '{0, MEMBER_IN(struct a, name), FIELD_TEXT},'),
        ('struct b *items; int item_count;', '.count_offset = offsetof(struct a, item_count)'),
        ('struct b *one; int64_t count;', 'MEMBER_IN(struct a, one), FIELD_OPTIONAL'),
        ('struct b inner;', 'MEMBER_IN(struct b, text), FIELD_TEXT'),
        (
            'int64_t at_ms[2]\n  ROW(3, FIELD_TIME, JSON("a;b"));',
            '{3, ARRAY_IN(struct a, at_ms), FIELD_TIME, JSON("a;b")},',
        ),
        ('int32_t *ids;', 'a snapshot cannot copy `int32_t *ids`'),
        ('int a, b;', 'declare one plain member at a time'),
        ('int32_t at ROW(1, FIELD_TIME);', 'FIELD_TIME does not suit `int32_t at`'),
        ('const char *names[2] ROW(1);', 'the array names cannot be recorded'),
        ('struct c *other;', 'struct c, which needs one definition in a header'),
    ],
)
def test_a_member_gets_its_row_or_is_refused(tmp_path, members, expected):
    assert expected in generate(tmp_path, members)
