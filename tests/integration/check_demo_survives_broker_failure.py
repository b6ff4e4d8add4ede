"""Runs the demo on a pseudo-terminal and kills, stops and restarts a broker, as in the README's tour.

With --secure, it tests the secure demo.
"""
import json
import os
import pty
import re
import subprocess
import sys
import threading
import time


class Demo:
    def __init__(self):
        self.master, slave = pty.openpty()
        self.output = b''
        self.process = subprocess.Popen(['conf/demo.sh'] + sys.argv[1:], stdin=slave, stdout=slave, stderr=slave, start_new_session=True,
                                        env=dict(os.environ, TERM='xterm-256color'))
        os.close(slave)
        threading.Thread(target=self.watch, daemon=True).start()

    def watch(self):
        try:
            while True:
                self.output += os.read(self.master, 65536)
        except OSError:
            pass

    def type(self, keys):
        os.write(self.master, keys)


def until(description, condition, seconds=120):
    end = time.monotonic() + seconds
    while True:
        result = condition()
        if result:
            return result
        if time.monotonic() > end:
            sys.exit('timed out after %d s waiting for: %s' % (seconds, description))
        time.sleep(0.1)


def second_terminal(*args, code=0):
    done = subprocess.run(['conf/demo.sh'] + list(args), stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=90)
    if done.returncode != code:
        sys.exit('conf/demo.sh %s ended with %d: %s%s' % (' '.join(args), done.returncode, done.stdout, done.stderr))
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
    until('a transaction', lambda: 'invoicing' in output('transaction', 'list'))
    until('a lagging group', lambda: sum(offset['lag'] or 0 for group in json.loads(output('--sample', '0', 'group', 'list', '--format', 'json'))
                                         if group['group'] == 'recommendations' for offset in group['offsets'] or []) > 400)


def main():
    demo = Demo()
    try:
        found = until('the brokers', lambda: re.search(rb'another console: (.*)\r', demo.output))
        console = found.group(1).decode().split()
        all_in_sync = lambda: len(orders(console)) == 6 and all(isr == {1, 2, 3} for _, isr in orders(console))
        until('the ISR has three replicas', all_in_sync)
        until('the console', lambda: b'\x1b[?1049h' in demo.output)
        check_shop(console)
        if '--secure' in sys.argv:
            check_security(demo, console)
        for ending in ('kill', 'stop'):
            assert 'conf/demo.sh start 2' in second_terminal(ending, '2')
            until('broker 2 is neither a leader nor in any ISR', lambda: all(l in (1, 3) and isr == {1, 3} for l, isr in orders(console)))
            assert 'not running' in second_terminal(ending, '2', code=1)
            assert 'is ready at' in second_terminal('start', '2')
            assert 'already running' in second_terminal('start', '2', code=1)
            until('the ISR has three replicas again', all_in_sync)
        second_terminal('start', '4')
        subprocess.run(console + ['--timeout', '60', 'cluster', 'alter-config', 'self.healing.rebuild.delay.ms=1000'], check=True, stdout=subprocess.DEVNULL)
        second_terminal('kill', '2')
        until('the rebuild reaches broker 4', lambda: any(isr == {1, 3, 4} for _, isr in orders(console)))
        demo.type(b'q')
        until('the end of the demo', lambda: demo.process.poll() is not None, 30)
        assert demo.process.returncode == 0, demo.process.returncode
        assert b'Killed' not in demo.output, 'a shell job message corrupted the screen'
    finally:
        if demo.process.poll() is None:
            demo.process.terminate()
            demo.process.wait(60)
    assert 'No demo is running' in second_terminal('kill', '2', code=1)
    second_terminal('kill', '5', code=2)


main()
