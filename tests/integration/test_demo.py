"""Runs conf/demo.sh with the programs under test. It must show a healthy cluster and leave no processes or files behind."""
import contextlib
import json
import os
import pty
import re
import signal
import socket
import subprocess
import tempfile
import threading
import time
from pathlib import Path

import pytest

from tests.integration.test_readme_commands import create_checkout
from tests.support.cluster import read, wait_for
from tests.support.tmux_driver import Terminal

pytestmark = [pytest.mark.slow, pytest.mark.needs('kcat', 'ss')]


def demo_processes(work):
    """Returns {pid: command line} of the demo's processes, which the TMPDIR in their environment identifies."""
    found = {}
    for process in Path('/proc').glob('[0-9]*'):
        with contextlib.suppress(OSError):  # The process has ended, or belongs to another user.
            if b'TMPDIR=' + bytes(work) in (process / 'environ').read_bytes().split(b'\0'):
                found[int(process.name)] = (process / 'cmdline').read_bytes()
    return {pid: command for pid, command in found.items() if re.search(rb'barnabasd|kcat|demo.sh|shop.py', command)}


@pytest.fixture(autouse=True)
def checkout(cleanup, monkeypatch):
    work = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix='barnabas-checkout.')))
    create_checkout(work)
    monkeypatch.chdir(work)
    monkeypatch.setenv('PATH', str(work / 'bin'), prepend=os.pathsep)
    monkeypatch.setenv('TMPDIR', str(work))
    yield
    try:
        wait_for("the end of the demo's processes", lambda: not demo_processes(work), 10)
    finally:
        for pid, command in demo_processes(work).items():
            print('left running:', command)
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
    assert not list(work.glob('barnabas-demo.*'))


class Demo:
    """The demo on a pseudo-terminal."""

    def __init__(self, options):
        self.master, slave = pty.openpty()
        self.output = b''
        self.process = subprocess.Popen(['conf/demo.sh'] + options, stdin=slave, stdout=slave, stderr=slave, start_new_session=True,
                                        env=dict(os.environ, TERM='xterm-256color'))
        os.close(slave)
        threading.Thread(target=self.watch, daemon=True).start()

    def watch(self):
        try:
            while True:
                self.output += os.read(self.master, 65536)
        except OSError:
            os.close(self.master)

    def type(self, keys):
        os.write(self.master, keys)


def until(description, condition, seconds=120):
    return wait_for(description, condition, seconds)


def run_demo(*args, code=0):
    done = subprocess.run(['conf/demo.sh'] + list(args), stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=300)
    assert done.returncode == code, done.stdout + done.stderr
    return done.stdout + done.stderr


def orders(console):
    """Returns [(leader, ISR)] for the topic `orders`, or [] if the cluster is unreachable."""
    done = subprocess.run(console + ['partition', 'list', '--format', 'json'], capture_output=True, timeout=60)
    rows = json.loads(done.stdout or '[]')
    return [(row['leader'], {r['broker'] for r in row['replicas'] if r['in_sync']}) for row in rows if row['topic'] == 'orders']


def check_security(demo, console):
    """The reader can consume the writer's records but cannot write, and a client without credentials gets nothing."""
    def has_committed():
        groups = json.loads(subprocess.run(console + ['--sample', '0', 'group', 'list', '--format', 'json'], capture_output=True).stdout)
        return any(offset['committed'] for group in groups for offset in group['offsets'] or [])
    until('the readers commit an offset', has_committed)
    write = re.search(rb'deny a write: (.*)\r', demo.output).group(1)
    assert b'Topic authorization failed' in subprocess.run(write, shell=True, capture_output=True, timeout=60).stderr
    assert orders(console[:console.index('--command-config')]) == []


def check_shop(console):
    """The README's tour relies on a hot key, a lagging group and a transaction."""
    def output(*args):
        return subprocess.run(console + list(args), capture_output=True, text=True, timeout=60).stdout
    until('records with the hot key', lambda: '"device": "bot"' in output('topic', 'consume', 'page-views', '--key', 'product-42'))
    assert output('topic', 'list').count('.v1 ') == 245
    until('33 groups', lambda: len(json.loads(output('--sample', '0', 'group', 'list', '--format', 'json'))) == 33)
    until('a transaction', lambda: 'invoicing' in output('transaction', 'list'))
    until('a lagging group', lambda: sum(offset['lag'] or 0 for group in json.loads(output('--sample', '0', 'group', 'list', '--format', 'json'))
                                         if group['group'] == 'recommendations' for offset in group['offsets'] or []) > 400)


@pytest.mark.parametrize('options', [[], ['--secure']], ids=['plain', 'secure'])
def test_the_tour_of_the_readme(options):
    demo = Demo(options)
    try:
        found = until('the brokers', lambda: re.search(rb'another console: (.*)\r', demo.output))
        console = found.group(1).decode().split()
        all_in_sync = lambda: len(orders(console)) == 6 and all(isr == {1, 2, 3} for _, isr in orders(console))
        until('the ISR has three replicas', all_in_sync)
        until('the console', lambda: b'\x1b[?1049h' in demo.output)
        check_shop(console)
        if '--secure' in options:
            check_security(demo, console)
        for ending in ('kill', 'stop'):
            assert 'conf/demo.sh start 2' in run_demo(ending, '2')
            until('broker 2 is neither a leader nor in any ISR', lambda: all(l in (1, 3) and isr == {1, 3} for l, isr in orders(console)))
            assert 'not running' in run_demo(ending, '2', code=1)
            assert 'is ready at' in run_demo('start', '2')
            assert 'already running' in run_demo('start', '2', code=1)
            until('the ISR has three replicas again', all_in_sync)
        run_demo('start', '4')
        subprocess.run(console + ['--timeout', '60', 'cluster', 'alter', 'self.healing.rebuild.delay.ms=1000'], check=True, stdout=subprocess.DEVNULL)
        run_demo('kill', '2')
        until('the rebuild reaches broker 4', lambda: any(isr == {1, 3, 4} for _, isr in orders(console)))
        demo.type(b'q')
        until('the end of the demo', lambda: demo.process.poll() is not None, 30)
        assert demo.process.returncode == 0, demo.process.returncode
        assert b'Killed' not in demo.output, 'a shell job message corrupted the screen'
    finally:
        if demo.process.poll() is None:
            demo.process.terminate()
            demo.process.wait(60)
    assert 'No demo is running' in run_demo('kill', '2', code=1)
    run_demo('kill', '5', code=2)


@pytest.mark.long
@pytest.mark.incidents
@pytest.mark.needs('tmux')
def test_staged_problems_appear_and_end():
    terminal = Terminal('conf/demo.sh', 160, 50)
    terminal.expect(r'\b[3-9]\d groups', 180)
    assert 'not staged' in run_demo('end', 'hot-key', code=1)
    run_demo('stage', 'fire', code=2)
    for problem, pattern in (('stuck-group', 'billing.*(stuck|stalled)'), ('hot-key', r'fulfilment.*orders-\d'),
                             ('slow-follower', 'broker 3.*(lags|behind|slow)')):
        pattern = r'^(?!.*\d\d:\d\d).*' + pattern  # An event, which has a time, outlasts its problem.
        terminal.expect_gone(pattern)
        run_demo('stage', problem)
        print(terminal.expect(pattern, 180).string)
        run_demo('end', problem)
        terminal.expect_gone(pattern, 240)
    terminal.quit()


def test_without_a_terminal():
    output = run_demo()
    views = output[output.index('\ngroup '):]
    leaders = re.findall(r'(?m)^orders +[0-5] +([123]) .*(?: +[123],[123],[123]){2} .* [0-9.]+ +ok', views)
    assert len(leaders) == 6 and len(set(leaders)) == 3, output
    assert re.search(r'(?m)^fulfilment +Stable +2 +[0-9.]+ +[0-9]+.? +~?[0-9]+s +ok', views), output
    assert re.search(r'(?m)^page-views +6 +3 +[0-9.]+ [KM]iB +[0-9]+ +[0-9.]+ KiB/s ', views), output
    assert not re.search(r' (—|\?)( |$)', views) and max(map(len, views.splitlines())) <= 100, output


@pytest.mark.needs('tmux')
def test_the_first_frame_has_rates_and_none_of_the_setup():
    terminal = Terminal('conf/demo.sh', 160, 45)
    first = terminal.expect(r'(?s)data \d+s old.*q quit', 180).string
    assert re.search(r'storefront +[0-9]+/s .* page-views .* recommendations +[0-9,]+ +~[0-9]+s', first), first
    assert re.search(r'Records/s +[0-9]+ ', first) and re.search(r'\b[3-9]\d groups', first), first
    assert not re.search('User:|rebalance|created|—', first), first
    terminal.quit()


@pytest.mark.parametrize('name', ['SIGINT', 'SIGTERM', 'SIGHUP'])
def test_a_signal_ends_the_demo(name):
    with open('output', 'w') as output:
        # The demo would inherit an ignored SIGINT if the tests are a background job.
        demo = subprocess.Popen(['env', '--default-signal', 'conf/demo.sh'], stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                                start_new_session=True)
    until('the brokers', lambda: '\nbrokers ' in read('output') or demo.poll() is not None)
    assert demo.poll() is None, read('output')
    time.sleep(0.3)
    os.killpg(demo.pid, signal.Signals[name])
    demo.wait(60)


def test_the_tiered_demo_shows_a_local_and_a_remote_size():
    output = run_demo('--tiered')
    assert re.search(r'(?m)^page-views +6 +3( +[0-9.]+ [KM]iB){2} ', output), output


def test_other_ports_are_chosen_if_the_default_is_in_use(cleanup):
    with contextlib.suppress(OSError):  # Another process has the port already.
        cleanup.enter_context(socket.create_server(('127.0.0.1', 9092)))
    output = run_demo()
    assert re.search(r'in use by .*\(pid \d+\)|in use by another process', output), output
    assert re.search(r'/barnabas -b 127\.0\.0\.1:\d+', output), output
