"""Measures the console's latency, memory use and terminal output against a mock cluster.

The limits on times apply only in the variant `timed`, which needs an idle machine. With a sanitizer, memory is not limited.
"""
import fcntl
import os
import pty
import select
import signal
import struct
import subprocess
import tempfile
import termios
import time
import unittest

import pytest

from tests.console.core.test_ui_with_faulty_cluster import Mock
from tests.support.mock_connect import MockConnect
from tests.support.programs import BARNABAS, CONSOLE_DRIVER, is_sanitized
from tests.support.tmux_driver import STATE
from tests.support.variants import Variant

CHECK_TIMES = False
MUTATING_APIS = ['AlterPartitionReassignments', 'ElectLeaders', 'OffsetCommit', 'OffsetDelete', 'IncrementalAlterConfigs', 'CreateTopics',
            'CreatePartitions', 'DeleteTopics', 'DeleteGroups', 'UnregisterBroker']
LARGE = {
    'topics': [{'name': 'topic-%d', 'count': 10000, 'partitions': 4, 'rate': 1}],
    'groups': [{'name': 'group-%d', 'count': 2000, 'topic': 'topic-%d', 'members': 1, 'lag': 3}],
}


class Console:
    """A console process that runs on its own pseudo-terminal."""

    def __init__(self, bootstrap, *more, rows=24, columns=80):
        self.began = time.monotonic()
        self.pid, self.fd = pty.fork()
        if self.pid == 0:
            # Set the window size before the console starts.
            fcntl.ioctl(0, termios.TIOCSWINSZ, struct.pack('HHHH', rows, columns, 0, 0))
            os.environ.update(TERM='xterm-256color', LC_ALL='C.UTF-8', XDG_STATE_HOME=STATE.name, XDG_CONFIG_HOME=STATE.name)
            os.execv(BARNABAS, [BARNABAS, '-b', bootstrap, *more])
        self.output = self.everything = b''

    def read(self, seconds=0.05):
        """Returns new terminal output, or b'' if there is none."""
        if not select.select([self.fd], [], [], seconds)[0]:
            return b''
        try:
            got = os.read(self.fd, 1 << 16)
        except OSError:  # The console has exited.
            return b''
        self.output += got
        self.everything += got
        return got

    def expect(self, text, seconds=20):
        """Waits for `text`, clears the output buffer and returns the elapsed seconds."""
        began = time.monotonic()
        while text not in self.output:
            if time.monotonic() - began > seconds:
                raise AssertionError('the console never printed %r: %r' % (text, self.output[-2000:]))
            self.read()
        self.output = b''
        return time.monotonic() - began

    def press(self, keys):
        """Sends the keys and Ctrl-L. Without a full repaint, curses would output only the changed cells."""
        self.output = b''
        os.write(self.fd, keys + b'\x0c')

    def status(self):
        return os.waitstatus_to_exitcode(os.waitpid(self.pid, 0)[1])

    def resident_kb(self):
        with open('/proc/%d/status' % self.pid) as file:
            return int([line for line in file if line.startswith('VmHWM')][0].split()[1])

    def quit(self):
        self.press(b'q')
        while self.read(5):
            pass
        return self.status()

    def __enter__(self):
        return self

    def __exit__(self, *unused):
        try:
            os.kill(self.pid, signal.SIGKILL)
            os.waitpid(self.pid, 0)
        except (ProcessLookupError, ChildProcessError):
            pass
        os.close(self.fd)


class ResourceUse(unittest.TestCase):
    def test_a_large_cluster(self):
        """Measures startup time and memory use with 40,000 partitions. The fastest of five starts counts, to
        discount other load on the machine.
        """
        with Mock(brokers=3, **LARGE) as mock:
            paints = []
            for _ in range(5 if CHECK_TIMES else 1):
                with Console(mock.bootstrap) as console:
                    console.expect(b'overview')
                    paints.append(time.monotonic() - console.began)
                    console.expect(b'40,000')
                    known = time.monotonic() - console.began
            with Console(mock.bootstrap) as console:
                for key, shown in ((b'4', b'partitions'), (b'3', b'topics'), (b'5', b'groups'), (b'1', b'40,000')):
                    console.press(key)
                    console.expect(shown)
                resident = console.resident_kb()
                self.assertEqual(console.quit(), 0)
        print('40,000 partitions: first screen after %.0f ms, fully loaded after %.0f ms, memory %.1f MB' %
              (min(paints) * 1e3, known * 1e3, resident / 1024))
        if CHECK_TIMES:
            self.assertLess(min(paints), 0.2)
        if not is_sanitized(BARNABAS):
            self.assertLess(resident, 64 << 10)

    def test_key_latency_with_slow_brokers(self):
        """A key that waited for a response would exceed the time limit of expect()."""
        with Mock(brokers=3, faults=[{'delay_ms': 60000}], **LARGE) as mock, Console(mock.bootstrap, '--timeout', '600') as console:
            console.expect(b'overview')
            times = []
            for key, shown in ((b'2', b'brokers'), (b'3', b'topics'), (b'4', b'partitions'), (b'5', b'groups'), (b'?', b'help')) * 5:
                console.press(key)
                times.append(console.expect(shown))
            times.sort()
            print('time from key press to repaint: 25th percentile %.1f ms, median %.1f ms, slowest %.1f ms' %
                  tuple(1e3 * times[i] for i in (len(times) // 4, len(times) // 2, -1)))
            if CHECK_TIMES:
                self.assertLess(times[len(times) // 4], 0.05)

    @pytest.mark.only_in_variants('checks times')
    def test_key_latency_with_500_connectors(self):
        connect = MockConnect()
        self.addCleanup(connect.close)
        connect.add_many(500)
        with Mock(topics=[{'name': 'topic-%d', 'count': 250}], groups=[]) as mock, Console(mock.bootstrap, '--connect-url', connect.url) as console:
            console.expect(b'connector-000')
            for connect.delay_s in 0, 60:
                times = []
                for key, shown in ((b'\x1b[Zg', b'connector-001'), (b'G', b'connector-499'), (b'3', b'topic-10'), (b'1', b'failed')) * 10:
                    while console.read():
                        pass
                    console.press(key)
                    times.append(console.expect(shown))
                times.sort()
                print('500 connectors, delayed by %d s: median repaint %.1f ms, slowest %.1f ms' % (connect.delay_s, times[20] * 1e3, times[-1] * 1e3))
                self.assertLess(times[35], 0.05)

    @pytest.mark.only_in_variants('checks times')
    def test_the_preview_of_a_large_change(self):
        """Scrolling a preview of 13,000 rows must only process the visible page."""
        with Mock(brokers=3, **LARGE) as mock, Console(mock.bootstrap) as console:
            console.expect(b'40,000')
            console.press(b'2')
            console.expect(b'brokers')
            # Write the key directly, because press() also sends Ctrl-L, which would close the confirmation screen.
            os.write(console.fd, b'aevacuate\r')
            console.expect(b' of 13334; scroll')
            times = []
            for _ in range(9):
                while console.read():
                    pass
                began = time.monotonic()
                os.write(console.fd, b'\x06')
                while not console.read():
                    pass
                times.append(time.monotonic() - began)
            times.sort()
            print('time to scroll a preview by one page: 25th percentile %.1f ms, slowest %.1f ms' % (times[len(times) // 4] * 1e3, times[-1] * 1e3))
            self.assertLess(times[len(times) // 4], 0.2)

    def test_an_idle_tick(self):
        """When no key is pressed, a periodic refresh must redraw only the numbers that changed."""
        with Mock() as mock, Console(mock.bootstrap, '--interval', '0.5') as console:
            console.press(b'4')
            console.expect(b'orders')
            begin = mock.counts()['Metadata']
            while mock.counts()['Metadata'] < begin + 2:
                console.read()
            console.output = b''
            first = last = mock.counts()['Metadata']
            while last < first + 8:
                console.read()
                last = mock.counts()['Metadata']
            each = len(console.output) / (last - first)
            print('terminal output per idle refresh: %.0f bytes' % each)
            self.assertLess(each, 2000)
            self.assertNotIn(b'\x1b[2J', console.output)  # The screen must not be cleared.
            self.assertNotIn(b'\x1b[H\x1b[J', console.output)
            self.assertEqual(console.quit(), 0)

    def test_blocked_terminal(self):
        with Mock() as mock, Console(mock.bootstrap, '--interval', '0.5', rows=60, columns=200) as console:
            console.expect(b'Records/s')

            def repaint():
                # Each Ctrl-L (0x0c) repaints the whole screen, which fills the terminal's unread output buffer.
                os.write(console.fd, b'4\x0c1\x0c')
                select.select([], [], [], 0.02)
            for _ in range(21):
                repaint()
            begin = mock.counts()['Metadata']
            while mock.counts()['Metadata'] < begin + 6:
                repaint()
            os.write(console.fd, b'?')
            console.expect(b'what it does')
            self.assertEqual(console.quit(), 0)

    def test_names_cannot_write_to_the_terminal(self):
        evil = 'a\x1b]0;owned\x07\x1b[31mb\u202ec\u009bd'
        with Mock(cluster_id=evil, topics=[{'name': evil, 'partitions': 1}], groups=[{'name': evil, 'topic': evil}]) as mock, \
                Console(mock.bootstrap) as console:
            for key, shown in ((b'1', b'Records/s'), (b'3', b'topics'), (b'4', b'partitions'), (b'c', b'\x1b]52;c;'), (b'd', b'configs'), (b'e', b'configs'),
                               (b'5', b'Stable'), (b'\r', b'group a'), (b'7', b'events')):
                console.press(key)
                console.expect(shown)
            for sequence in (b'\x1b]0;owned', b'\x1b[31mb', '\u202e'.encode(), '\u009b'.encode()):
                self.assertNotIn(sequence, console.everything)
            self.assertIn(b'a?]0;owned??[31mb?c?d', console.everything)
            self.assertEqual(console.quit(), 0)

    @pytest.mark.slow
    def test_a_read_only_console_sends_no_change(self):
        """Tries every action key and command, and counts the mutating requests at the brokers."""
        commands = ['partition elect', 'partition reassign 2,1,3', 'partition elect --to 2', 'partition elect --unclean', 'broker evacuate 1', 'broker return-leaders 1', 'broker drain 1',
                    'cluster balance-leaders', 'cluster throttle 1MB', 'cluster throttle off', 'topic create new 3', 'topic alter orders --partitions 9',
                    'topic alter orders --replication-factor 2', 'topic delete orders', 'healing pause',
                    'topic alter orders retention.ms=1', 'group delete readers', 'broker unregister 3', 'change undo last', 'group reset earliest']
        with Mock() as mock, tempfile.TemporaryDirectory(prefix='barnabas-keys.') as folder:
            lines = []
            for view in '12345':
                for key in ('e', 'm', 'o', 'u', '=', 'a', 'Ctrl+D'):
                    lines += ['keys %s g j %s Enter y y Esc Esc Esc' % (view, key)]
            lines += ['keys 4 g']
            for command in commands:
                lines += ['keys 5 g'] * command.startswith('reset') + ['type :' + command, 'keys Enter y y']
            path = os.path.join(folder, 'script')
            for more in ([], ['--read-only']):
                with open(path, 'w') as file:
                    file.write('\n'.join(lines if more else ['keys 4 g', 'type :partition reassign 2,1,3', 'keys Enter y']))
                home = {**os.environ, 'XDG_STATE_HOME': folder, 'XDG_CONFIG_HOME': folder}
                done = subprocess.run([CONSOLE_DRIVER, '-b', mock.bootstrap, '--interval', '0.5', '--script', path, *more], env=home, timeout=250,
                                      capture_output=True, text=True)
                self.assertEqual((done.returncode, done.stderr), (0, ''))
                mutations = {name: count for name, count in mock.counts().items() if name in MUTATING_APIS}
                # The first run, without --read-only, sends one reassignment. The --read-only run must not add any
                # request.
                self.assertEqual(mutations, {'AlterPartitionReassignments': 1})


timed = Variant('long', 'maintenance', CHECK_TIMES=True)
