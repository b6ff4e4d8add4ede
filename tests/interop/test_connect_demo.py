"""Runs conf/demo.sh --connect in a terminal, with the programs under test, follows its suggestions and closes the terminal."""
import os
import re
import shlex
import subprocess
import tempfile
from pathlib import Path

import pytest

from tests.integration.test_readme_commands import create_checkout
from tests.interop.connect_fixture import await_value
from tests.support.programs import ROOT
from tests.support.tmux_driver import Terminal

pytestmark = [pytest.mark.interop, pytest.mark.long, pytest.mark.timeout(1800)]


def processes_in(folder):
    found = []
    for process in Path('/proc').glob('[0-9]*'):
        try:
            if (process / 'cwd').samefile(folder):
                found.append((process / 'cmdline').read_text())
        except OSError:
            pass  # It has exited, or belongs to another user.
    return found


def follow_suggestions(terminal, work):
    shown = terminal.expect('Press Enter to open|The demo exited', 900).string
    assert 'Press Enter' in shown, shown
    function, repair, diff, check = re.findall(r'^  (barnabas.*)', shown, re.MULTILINE)

    def run(line, status, pattern):
        done = subprocess.run(['bash', '-c', function + '\n' + line], cwd=work, capture_output=True, text=True, timeout=120)
        assert done.returncode == status and re.search(pattern, done.stdout + done.stderr), done

    for keys, pattern in ((['Enter'], 'orders-archive failed: UnknownHostException: archive.invalid'),
                          ([':connectors', 'Enter'], r'customers-import +source +RUNNING +1/1'), ([], r'orders-archive +sink +FAILED +0/1 +[1-9]'),
                          (['3', '/orders', 'Enter', 'a', 'schemas', 'Enter'], r'orders-value +AVRO +2 .*BACKWARD')):
        terminal.keys(*keys)
        terminal.expect(pattern)
    run(repair, 0, 'archive.invalid -> .*localhost')
    terminal.keys(':connectors', 'Enter')
    terminal.expect(r'orders-archive +sink +RUNNING +1/1')
    run(diff, 0, r'\+.*currency')
    run(check, 1, 'NOT compatible')


def test_demo(cleanup):
    work = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix='barnabas-connect.')))
    create_checkout(work)
    (work / 'tests/support').symlink_to(ROOT / 'tests/support')
    (work / 'tmp').mkdir()
    terminal = Terminal(shlex.join([f'PATH={work}/bin:' + os.environ['PATH'], f'TMPDIR={work}/tmp', 'sh', '-c',
                                    f'{work}/conf/demo.sh --connect; echo The demo exited with $?; read line']), 200, 60)
    try:
        follow_suggestions(terminal, work)
    finally:
        terminal.close()
        await_value(lambda: processes_in(work), [])
    assert not os.listdir(work / 'tmp'), os.listdir(work / 'tmp')
