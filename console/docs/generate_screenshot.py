#!/usr/bin/python3
"""Regenerates screenshot.svg, the picture in the README.

Run this script from the repository root. It starts conf/demo.sh in tmux, kills broker 2, and captures the overview and
partitions views. It needs the demo's packages, tmux and python3-rich.
"""
import io
import os
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from rich.console import Console
from rich.terminal_theme import TerminalTheme
from rich.text import Text

COLUMNS, ROWS = 120, 24
THEME = TerminalTheme((24, 26, 32), (220, 223, 228), [
    (24, 26, 32), (240, 105, 110), (140, 205, 120), (235, 195, 100),
    (100, 170, 240), (200, 130, 225), (90, 195, 205), (220, 223, 228)])


def tmux(*args):
    return subprocess.check_output(['tmux', '-u', '-L', 'screenshot', '-f', '/dev/null', *args], text=True)


def wait_until(description, condition, seconds):
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            sys.exit('timed out waiting for ' + description)
        time.sleep(0.2)


def capture_view(key):
    """Opens a view and returns its text with colour codes. Runs of empty rows are reduced to one."""
    tmux('send-keys', key)
    time.sleep(5)
    return re.sub(r'\n( *\n)+', '\n\n', tmux('capture-pane', '-p', '-e', '-N')).rstrip('\n')


def capture_demo(work):
    os.environ.update(LC_ALL='C.UTF-8', TMPDIR=work, TMUX_TMPDIR=work, XDG_STATE_HOME=work, XDG_CONFIG_HOME=work)
    os.environ.pop('NO_COLOR', None)
    tmux('new-session', '-d', '-x', str(COLUMNS), '-y', str(ROWS), 'conf/demo.sh')
    try:
        wait_until('the console', lambda: 'barnabas overview' in tmux('capture-pane', '-p'), 900)
        tmux('send-keys', '4')
        time.sleep(20)  # The console needs several samples of the partitions to show rates and lag.
        subprocess.run(['conf/demo.sh', 'kill', '2'], check=True)
        time.sleep(5)
        return [capture_view(key) for key in '14']
    finally:
        tmux('send-keys', 'q')
        wait_until('the demo to exit', lambda: not list(Path(work).glob('barnabas-demo.*')), 60)


def render_svg(views):
    console = Console(file=io.StringIO(), record=True, width=COLUMNS)
    for index, view in enumerate(views):
        if index > 0:
            console.rule(style='dim')
        console.print(Text.from_ansi(view), no_wrap=True)
    svg = console.export_svg(title='conf/demo.sh, after broker 2 was killed', theme=THEME, unique_id='console',
                             font_aspect_ratio=0.602)
    # Without xml:space, some renderers drop leading spaces and misalign the columns.
    svg = svg.replace('<text ', '<text xml:space="preserve" ')
    # Use local fonts, so that viewing the picture downloads nothing.
    svg = re.sub(r'@font-face \{.*?\}', '', svg, flags=re.DOTALL).replace('Fira Code', 'DejaVu Sans Mono, Menlo')
    return re.sub(r'\s+\n', '\n', svg)


if __name__ == '__main__':
    with tempfile.TemporaryDirectory() as folder:
        Path(__file__).with_name('screenshot.svg').write_text(render_svg(capture_demo(folder)), encoding='utf-8')
