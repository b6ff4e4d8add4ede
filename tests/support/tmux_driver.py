"""A scriptable terminal, backed by a private tmux server that is killed when the test ends."""
import itertools
import os
import re
import subprocess
import tempfile
import time

from tests.support import resources

# Keep the console's recordings and change journal out of the user's home directory.
STATE = tempfile.TemporaryDirectory(prefix='barnabas-state.')
os.environ['XDG_STATE_HOME'] = STATE.name
os.environ['XDG_CONFIG_HOME'] = os.path.join(STATE.name, 'config')
NUMBERS = itertools.count()


def growing_pauses():
    """Each look at the screen starts a process, so a long wait looks less often."""
    return itertools.chain([0.03, 0.05, 0.05, 0.1, 0.1], itertools.repeat(0.2))


def is_running(pid):
    try:
        with open('/proc/%s/stat' % pid) as stat:
            return stat.read().rpartition(') ')[2][:1] != 'Z'
    except OSError:
        return False


class Terminal:
    def __init__(self, command, columns=100, rows=30):
        self.socket = 'barnabas-%d-%d' % (os.getpid(), next(NUMBERS))
        resources.register(self)
        # The command is the pane's own process, whatever the user's login shell is.
        self.tmux('new-session', '-d', '-s', 'test', '-x', str(columns), '-y', str(rows), 'sh', '-c',
                  'exec env LC_ALL=C.UTF-8 XDG_STATE_HOME=%s XDG_CONFIG_HOME=%s/config %s' % (STATE.name, STATE.name, command))
        self.tmux('set', '-s', 'escape-time', '0')

    def tmux(self, *args, check=True):
        done = subprocess.run(['tmux', '-L', self.socket, '-f', '/dev/null'] + list(args), capture_output=True, text=True)
        if check and done.returncode != 0:
            raise AssertionError('tmux %s: %s' % (' '.join(args), done.stderr))
        return done.stdout

    def keys(self, *keys):
        self.tmux('send-keys', '-t', 'test', *keys)

    def select(self, text):
        """Puts the cursor on the row that contains the text, by a filter that stays.

        The first row is not a substitute. A slow machine can add rows above it, and opening the prompt or the menu ties the
        cursor to the row that it is on, if there is one yet. The console also refuses Enter just after it has moved the cursor
        to a new problem, unless a key has moved the cursor since.
        """
        self.expect(re.escape(text))
        self.keys('/"%s"' % text, 'Enter', 'g')

    def quit(self):
        """Presses q, and waits until the console has written its recording and ended."""
        self.keys('q')
        self.expect_gone('.')

    def screen(self):
        # Returns '' once the tmux session has ended.
        return self.tmux('capture-pane', '-p', '-t', 'test', check=False)

    def styled_screen(self):
        """Returns the screen with the escape sequences of its colours, and with trailing spaces."""
        return self.tmux('capture-pane', '-p', '-e', '-N', '-t', 'test')

    def expect(self, pattern, seconds=60):
        """Waits until a line of the screen matches; returns the match."""
        end, pauses = time.monotonic() + seconds, growing_pauses()
        while True:
            shown = self.screen()
            found = re.search(pattern, shown, re.MULTILINE)
            if found:
                return found
            if time.monotonic() > end:
                raise AssertionError('the screen never showed %r:\n%s' % (pattern, shown))
            time.sleep(next(pauses))

    def await_data(self):
        """Waits for the overview's totals. The title and the tabs appear earlier, while the console still refuses commands."""
        self.expect(r'\b\d+ brokers?\b')

    def expect_gone(self, pattern, seconds=60):
        end, pauses = time.monotonic() + seconds, growing_pauses()
        while re.search(pattern, self.screen(), re.MULTILINE):
            if time.monotonic() > end:
                raise AssertionError('the screen still shows %r:\n%s' % (pattern, self.screen()))
            time.sleep(next(pauses))

    def close(self):
        """Waits a moment for the console to end, because it writes its state on the way out."""
        resources.unregister(self)
        pid = self.tmux('display', '-p', '-t', 'test', '#{pane_pid}', check=False).strip()
        self.tmux('kill-server', check=False)
        deadline = time.monotonic() + 5
        while pid and is_running(pid) and time.monotonic() < deadline:
            time.sleep(0.01)
