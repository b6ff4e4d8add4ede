"""Reads the tables of commands from the console's sources."""

import re

from tests.support.programs import ROOT


def _find_all(pattern):
    paths = [ROOT / 'console/core/app/command_table.c', *sorted(ROOT.glob('console/features/*/feature.c'))]
    return ''.join(rows for path in paths for rows in re.findall(pattern, path.read_text(), re.DOTALL))


def command_rows():
    """Returns the source text of the commands of the core and of all features."""
    return _find_all(r' commands\[\] = (.*?)\n\};')


def noun_rows():
    """Returns the source text of the nouns of all features."""
    return _find_all(r' NOUNS\((.*?\})\),\n')
