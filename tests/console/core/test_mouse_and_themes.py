"""Uses the mouse and the themes in a real terminal.

A tmux client runs on a pseudo-terminal, to which the test writes what xterm sends for a mouse event. tmux passes the event to the
console in the protocol that the console has asked for.
"""
import fcntl
import os
import pty
import select
import signal
import struct
import subprocess
import termios
import threading
import time
import unittest

import pytest

from tests.support.cluster import wait_for
from tests.support.programs import CONSOLE_DRIVER
from tests.support.tmux_driver import STATE, Terminal

pytestmark = pytest.mark.needs('tmux')
CONSOLE = '%s --mock %s' % (CONSOLE_DRIVER, os.path.join(os.path.dirname(os.path.abspath(__file__)), '..', 'screens', 'cluster.json'))
INI = os.path.join(STATE.name, 'config', 'barnabas', 'console.ini')
COLUMNS, ROWS = 100, 30
WHEEL_UP, WHEEL_DOWN = 64, 65


class Case(unittest.TestCase):
    def setUp(self):
        self.terminal = Terminal('PS1=ready: bash --norc --noprofile -i', COLUMNS, ROWS)
        self.addCleanup(self.terminal.close)
        self.terminal.expect('^ready:')

    def start(self, arguments='', term='tmux-256color'):
        self.terminal.keys('clear; NO_COLOR= TERM=%s %s %s; echo status=$?' % (term, CONSOLE, arguments), 'Enter')

    def wait_for(self, read, expected):
        end = time.monotonic() + 20
        while read() != expected and time.monotonic() < end:
            time.sleep(0.05)
        self.assertEqual(read(), expected)

    def expect_mouse(self, on):
        self.wait_for(lambda: self.terminal.tmux('display', '-p', '-t', 'test', '#{mouse_any_flag}').strip(), str(int(on)))

    def write_ini(self, text):
        os.makedirs(os.path.dirname(INI), exist_ok=True)
        with open(INI, 'w') as file:
            file.write(text)
        self.addCleanup(lambda: os.path.exists(INI) and os.remove(INI))


class Mouse(Case):
    def attach(self):
        self.terminal.tmux('set', '-g', 'status', 'off')
        self.pty, slave = pty.openpty()
        fcntl.ioctl(slave, termios.TIOCSWINSZ, struct.pack('HHHH', ROWS, COLUMNS, 0, 0))
        client = subprocess.Popen(['tmux', '-L', self.terminal.socket, 'attach'], stdin=slave, stdout=slave, stderr=slave,
                                  env={**os.environ, 'TERM': 'xterm-256color', 'TMUX': ''}, start_new_session=True)
        os.close(slave)
        reader = threading.Thread(target=self.discard_output)
        reader.start()
        for cleanup in lambda: os.close(self.pty), reader.join, client.wait, client.kill:
            self.addCleanup(cleanup)
        self.wait_for(lambda: self.terminal.tmux('display', '-p', '-t', 'test', '#{session_attached}').strip(), '1')

    def discard_output(self):
        try:
            while os.read(self.pty, 65536):
                pass
        except OSError:
            pass  # The client has exited.

    def click(self, pattern, times=1):
        found = self.terminal.expect(pattern)
        lines = found.string[:found.start()].split('\n')
        at = (len(lines[-1]) + 1, len(lines))
        os.write(self.pty, (b'\033[<0;%d;%dM\033[<0;%d;%dm' % (at * 2)) * times)

    def turn_wheel(self, button, steps):
        os.write(self.pty, b'\033[<%d;10;10M' % button * steps)

    def navigate(self, term):
        expect = self.terminal.expect
        self.attach()
        self.start(term=term)
        expect('^warning')
        self.expect_mouse(True)
        self.click('Part')
        self.click('^topic ')  # The default order changes as soon as the rates are known.
        expect('sorted by topic')
        self.terminal.keys('g')
        expect('Replicas of archive-0-0')
        self.turn_wheel(WHEEL_DOWN, 5)
        expect('Replicas of orders-3')
        self.turn_wheel(WHEEL_UP, 1)
        expect('Replicas of orders-0')
        self.click('^archive-9 ')
        expect('Replicas of archive-9-0')
        self.click('follower lag')
        expect('sorted by follower lag, largest first')
        self.terminal.keys(':partition elect orders-0 --to 2', 'Enter')
        self.click('^y: ', times=2)
        os.write(self.pty, b'n')
        expect('nothing was changed')
        self.click('Groups')
        self.click('^shipping', times=2)
        expect('^barnabas group shipping')

    def test_with_the_terminal_type_of_tmux(self):
        self.navigate('tmux-256color')

    def test_with_the_terminal_type_of_xterm(self):
        self.navigate('xterm-256color')

    def test_the_terminal_gets_the_mouse_back(self):
        self.start(term='xterm-256color')
        self.expect_mouse(True)
        for keys, on in (([':mouse off', 'Enter'], False), ([':mouse on', 'Enter'], True), (['C-z'], False)):
            self.terminal.keys(*keys)
            self.expect_mouse(on)
        self.terminal.expect('Stopped')
        self.terminal.keys('fg', 'Enter')
        self.expect_mouse(True)
        self.terminal.keys('q')
        self.expect_mouse(False)
        for number in signal.SIGTERM, signal.SIGUSR1:
            self.terminal.expect(r'^ready:\s*\Z')
            self.start()
            self.expect_mouse(True)
            shell = self.terminal.tmux('display', '-p', '-t', 'test', '#{pane_pid}').strip()
            os.kill(int(subprocess.check_output(['pgrep', '-P', shell])), number)
            self.expect_mouse(False)


class Settings(Case):
    def expect_background(self, colour):
        self.wait_for(lambda: '48;5;%dm' % colour in self.terminal.tmux('capture-pane', '-e', '-p', '-t', 'test'), True)

    def test_options_override_the_file_and_commands_override_both(self):
        self.write_ini('theme = light\nmouse = false\n[prod]\nbootstrap.servers = 127.0.0.1:1\n')
        self.start()
        self.expect_background(231)
        self.expect_mouse(False)
        self.terminal.keys('q')
        self.terminal.expect('^status=0')
        self.write_ini('theme = light\nmouse = true\n')
        self.start('--theme colour-blind --no-mouse')
        self.expect_background(234)
        self.expect_mouse(False)
        self.terminal.keys(':theme light', 'Enter')
        self.expect_background(231)

    def test_a_context_colours_the_title_bar(self):
        self.write_ini('[prod]\nbootstrap.servers = 127.0.0.1:1\ncolour = purple\n')
        self.start('-c prod')
        self.terminal.expect('cluster prod')
        self.assertIn('48;5;54m', self.terminal.styled_screen().splitlines()[0])

    def test_a_wrong_setting_is_named(self):
        for text, arguments, expected in (
                ('', ['--theme', 'pink'], '--theme pink: expected auto, dark, light or colour-blind'),
                ('theme = pink\n', ['-b', '127.0.0.1:1'], 'console.ini:1: theme = pink: expected auto, dark, light or colour-blind'),
                ('\nmouse = maybe\n', [], 'console.ini:2: mouse = maybe: expected true or false'),
                ('[prod]\ncolour = red\n', [], 'blue'),
                ('[prod]\ntheme = light\n', [], 'console.ini:2: theme must come before the first [name] section')):
            self.write_ini(text)
            done = subprocess.run(CONSOLE.split() + arguments, capture_output=True, text=True, timeout=60, start_new_session=True)
            self.assertEqual(done.returncode, 2)
            self.assertIn(expected, done.stderr)


@pytest.mark.parametrize('colours, reply', [('15;0', b'\033]11;rgb:ffff/ffff/ffff\033\\\033[0n'), ('0;15', b'')], ids=['late', 'silent'])
def test_a_light_terminal_is_detected_without_waiting_or_losing_keys(colours, reply):
    """The test is the terminal. It types ahead, and replies only after the console has drawn those keys."""
    master, slave = pty.openpty()
    fcntl.ioctl(master, termios.TIOCSWINSZ, struct.pack('HHHH', ROWS, COLUMNS, 0, 0))
    os.write(master, b':zebra')
    console = subprocess.Popen(['setsid', '--ctty', *CONSOLE.split()], stdin=slave, stdout=slave,
                               env=dict(os.environ, TERM='xterm-256color', NO_COLOR='', COLORFGBG=colours))

    def read_until(text):
        output, deadline = b'', time.monotonic() + 30
        while not output.endswith(text):
            assert select.select([master], [], [], 30)[0] and time.monotonic() < deadline, output.decode(errors='replace')
            output += os.read(master, 1)

    try:
        read_until(b'\033]11;?')
        read_until(b'zebra')
        os.write(master, reply + b'fish')
        read_until(b'fish')
        console.send_signal(signal.SIGWINCH)
        read_until(b'48;5;253m')  # The title bar of the light theme.
        read_until(b'zebrafish')
    finally:
        console.kill()
        console.wait()
        os.close(master)
        os.close(slave)


@pytest.mark.parametrize('term', ['xterm', 'screen-256color', 'vt100'])
def test_keys_that_terminfo_lacks(term):
    """PuTTY's Home and End, xterm's Ctrl+Left, and F5 are typed into the prompt, which an Esc would close."""
    terminal = Terminal(f'env TERM={term} {CONSOLE}', COLUMNS, ROWS)
    terminal.await_data()
    terminal.tmux('send-keys', '-H', *(f'{byte:02x}' for byte in b':ebr\033[1~z\033[15~\033[4~fish\033[1;5D\033[1;5D\033[1;5D\033[1;5Da'))
    terminal.expect(':zebrafish')
    terminal.tmux('send-keys', 'Escape')
    wait_for('the prompt to close', lambda: 'zebrafish' not in terminal.tmux('capture-pane', '-p'))


def test_the_scrolling_region_is_the_whole_window():
    """ncurses 6.4 sets it for 24 rows if its output is no terminal, and resizeterm() leaves it so."""
    terminal = Terminal(CONSOLE, COLUMNS, ROWS)
    terminal.await_data()
    assert terminal.tmux('display', '-p', '#{scroll_region_upper} #{scroll_region_lower}').split() == ['0', str(ROWS - 1)]
