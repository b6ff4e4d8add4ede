"""Reads the first screen of an open console: the headline and the health panel."""
import dataclasses
import re
import shlex
import time

from tests.support.programs import BARNABAS
from tests.support.tmux_driver import Terminal

SIZES = (80, 24), (160, 45)
FIRST_ROW = re.compile(r'(?P<cursor>▸)? {1,2}(?:(?P<severity>critical|warning|unknown|notice|traffic) +| *(?=[├└]))(?P<glyph>[├└]─? *)?(?P<text>.*)')
PANEL_END = re.compile(r'^[╰└]|\d+ brokers? · ')


@dataclasses.dataclass
class Line:
    """An entry of the health panel. `text` has its description and symptoms, and `cause` is the line of which it is a harm."""
    severity: str
    text: str
    is_selected: bool
    cause: 'Line' = None

    @property
    def is_harmless(self):
        return self.severity == 'traffic' or bool(re.search(r'catching up|restor(es|ing)', self.text))

    def says(self, pattern):
        return bool(re.search(pattern, self.text))


def subject_of(text):
    """Returns the description of a line without its numbers, which change from one sample to the next."""
    return re.sub(r'(?<![\w-])\d[\d.,]*', '', text.partition(':')[0])


class Screen:
    def __init__(self, text):
        assert text, 'the console has exited'
        self.text, self.at, self.lines = text, time.monotonic(), []
        rows = text.splitlines()
        self.headline = re.split(r' {3,}', rows[1].strip())[0]
        self.is_overview = rows[0].startswith('barnabas overview')
        title = next((index for index, row in enumerate(rows) if re.match(r'\W*Health ─', row)), len(rows))
        self.omits_lines = title < len(rows) and 'not shown' in rows[title]
        self.panel, is_remedy = [], False
        for row in rows[title + 1:]:
            if PANEL_END.search(row):
                break
            self.panel.append(row.rstrip())
            row = re.sub(r'^│ ?| *│$', '', row)
            if match := FIRST_ROW.fullmatch(row):
                cause = self.incidents[-1] if match['glyph'] and self.lines else None
                self.lines.append(Line(match['severity'], '', bool(match['cursor']), cause))
                row, is_remedy = match['text'], False
            row = row.strip(' │')
            is_remedy = is_remedy or row.startswith('→')
            if self.lines and not is_remedy:
                self.lines[-1].text = (self.lines[-1].text + ' ' + re.split(r' {2,}', row)[0]).strip()

    @property
    def incidents(self):
        return [line for line in self.lines if not line.cause]

    @property
    def outline(self):
        return self.headline, [(subject_of(line.text), bool(line.cause)) for line in self.lines]

    @property
    def reports_applications(self):
        return bool(re.search(r'applications: (?!\d+ restoring( ·|$))', self.headline))

    def lines_about(self, group):
        """Returns the lines that name a group as failing."""
        return [line for line in self.lines if group in line.text and not line.is_harmless]

    def __str__(self):
        return '\n          '.join([self.headline, *self.panel])


class Console(Terminal):
    """An open console that shares its state directory with the deployment's commands."""

    def __init__(self, deployment, columns, rows):
        super().__init__(shlex.join(['XDG_STATE_HOME=' + deployment.cluster.root, BARNABAS, '-b', deployment.address]), columns, rows)
        self.await_data()

    def look(self):
        return Screen(self.screen())
