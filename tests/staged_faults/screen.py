"""Reads the first screen of a console: the headline and the health panel."""
import dataclasses
import re
import shlex
import time

from tests.staged_faults.deployment import poll
from tests.support.programs import BARNABAS
from tests.support.tmux_driver import Terminal

SIZES = (80, 24), (160, 45)
FIRST_ROW = re.compile(r'(?P<cursor>▸)? {1,2}(?:(?P<severity>critical|warning|unknown|notice|traffic) +| *(?=[├└]))(?P<glyph>[├└]─? *)?(?P<text>.*)')
INCOMPLETE_S = 10
UNITS_S = {'s': 1, 'm': 60, 'h': 3600}
PANEL_END = re.compile(r'^[╰└]|\d+ brokers? · ')


@dataclasses.dataclass
class Line:
    """An entry of the health panel. `text` has its description and symptoms, `age` its last column, and `cause` is the line of which it is a harm."""
    severity: str
    text: str
    is_selected: bool
    cause: 'Line' = None
    age: str = ''

    @property
    def is_harmless(self):
        return self.severity == 'traffic' or bool(re.search(r'catching up|restor(es|ing)', self.text))

    def says(self, pattern):
        return bool(re.search(pattern, self.text))

    def ages_s(self, now):
        """Returns (least, most) for each age or time of day in the line, in seconds before the Unix time `now`."""
        ages = re.findall(r'(?:\bfor |\bsince |^>?)(\d+) ?([smh])\b|(\d+) ?([smh]) ago', self.age + ' ' + self.text)
        spans = [(int(a or c) * UNITS_S[b or d], (int(a or c) + 1) * UNITS_S[b or d]) for a, b, c, d in ages]
        clock = time.localtime(now)
        for hours, minutes, seconds in re.findall(r'\b(\d\d):(\d\d)(?::(\d\d))?\b', self.text):
            age_s = ((clock.tm_hour - int(hours)) * 3600 + (clock.tm_min - int(minutes)) * 60 + clock.tm_sec - int(seconds or 0)) % 86400
            spans.append((age_s - (1 if seconds else 60), age_s))
        return spans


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
                self.lines.append(Line(match['severity'], '', bool(match['cursor']), cause, ''.join(re.findall(r' (>?\d+[smh])$', row.rstrip()))))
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

    def lines_about(self, name):
        """Returns the lines that name a group or a topic as failing."""
        return [line for line in self.lines if name in line.text and not line.is_harmless]

    def __str__(self):
        return '\n          '.join([self.headline, *self.panel])


class Console(Terminal):
    """A console that shares its state directory with the deployment's commands. With `is_visitor`, it has its own, as on another
    machine, and polls only once, so that no later frame can replace the first before it is read.
    """

    def __init__(self, run, is_visitor=False):
        deployment = run.deployment
        state, options = (deployment.root + '/visitor', ['--interval', '600']) if is_visitor else (deployment.root, [])
        super().__init__(shlex.join(['XDG_STATE_HOME=' + state, BARNABAS, '-b', deployment.bootstrap, *options]), *run.size)
        self.await_data()

    def first_frame(self):
        """The console draws the parts of a poll as they arrive. With a broker down, some never do."""
        poll(lambda: 'incomplete' not in self.screen().splitlines()[1], INCOMPLETE_S)
        return self.look()

    def look(self):
        return Screen(self.screen())
