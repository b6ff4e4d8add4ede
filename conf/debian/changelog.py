#!/usr/bin/env python3
"""Prints CHANGELOG.md in the format of a Debian changelog (Debian Policy, section 4.4).

    changelog.py PACKAGE VERSION MAINTAINER

Each section "## RELEASE - YYYY-MM-DD" becomes an entry, and each of its paragraphs and list items a change. The first
entry gets VERSION, which must be its release, or that followed by "+" and a commit. A leading section "## Unreleased" is left out.
"""
import datetime
import email.utils
import re
import sys
import textwrap
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2] / 'CHANGELOG.md'


def format_changes(section):
    blocks = []
    for block in re.split(r'\n\n+|\n(?=- )', section.strip()):
        text = ' '.join(re.sub(r'\[([^]]*)\]\([^)]*\)|\*\*|`', r'\1', block).split())
        if text.startswith('### '):
            blocks.append('\n  [ %s ]' % text[4:])
        else:
            blocks.append(textwrap.fill(text.removeprefix('- '), 79, initial_indent='  * ', subsequent_indent='    ',
                                        break_on_hyphens=False))
    return '\n'.join(blocks).lstrip('\n')


def main(package, version, maintainer):
    entries = []
    for section in re.split(r'(?m)^## ', SOURCE.read_text(encoding='utf-8'))[1:]:
        heading, _, body = section.partition('\n')
        if heading == 'Unreleased' and not entries:
            continue
        if not (match := re.fullmatch(r'(\d+\.\d+\.\d+) - (\d{4}-\d\d-\d\d)', heading)):
            sys.exit('%s: the heading "%s" must have the form "RELEASE - YYYY-MM-DD"' % (SOURCE, heading))
        release, day = match.groups()
        if not entries and version.partition('+')[0] != release:
            sys.exit('%s starts with %s, but the version is %s; add a section for it' % (SOURCE, release, version))
        date = email.utils.format_datetime(datetime.datetime.fromisoformat(day + 'T00:00+00:00'))
        entries.append('%s (%s) unstable; urgency=medium\n\n%s\n\n -- %s  %s\n' % (
            package, release if entries else version, format_changes(body), maintainer, date))
    print('\n'.join(entries), end='')


if __name__ == '__main__':
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    main(*sys.argv[1:])
