"""Reads the tables of commands from the console's sources."""

import re

from tests.support.programs import ROOT


def command_rows(table='commands'):
    """Returns the source text of the rows that the core and all features have in this table."""
    paths = [ROOT / 'console/core/app/command_table.c', *sorted(ROOT.glob('console/features/*/feature.c'))]
    return ''.join(rows for path in paths for rows in re.findall(rf' {table}\[\] = (.*?)\n\}};', path.read_text(), re.DOTALL))
