#!/usr/bin/python3
"""Renders every screen and the main dialogs of the console in colour, at each terminal size.

The script starts four brokers with traffic, tours the console in tmux, kills a broker and tours it again. It takes about
three minutes and needs tmux and kcat. It writes SVG files, which a browser shows and rsvg-convert turns into PNG.
"""
import argparse
import contextlib
import itertools
import json
import math
import os
import random
import shutil
import socket
import subprocess
import tempfile
import threading
import time
from pathlib import Path

import terminal_svg

# The name, size and extra environment of each terminal.
TERMINALS = [('80x24', 80, 24, []), ('132x38', 132, 38, []), ('200x50', 200, 50, []),
             ('plain', 80, 24, ['LC_ALL=C', 'NO_COLOR=1'])]
# The partition count, records per second and payload bytes of each topic.
TOPICS = {'clicks': (8, 500, 20), 'orders': (6, 240, 60), 'payments': (4, 90, 40), 'search-index': (3, 30, 2500),
          'shipments': (3, 25, 80), 'users': (2, 4, 100)}
GROUPS = {'analytics': 'clicks', 'billing': 'payments', 'fulfilment': 'orders', 'indexer': 'search-index', 'tracking': 'shipments'}
SECURITY = ['user create analytics', 'user create billing', 'user create shop scram-sha-512', 'acl allow * describe topic:*',
            'acl allow analytics consumer topic:* group:analytics', 'acl deny analytics read topic:payments',
            'acl allow billing consumer topic:payments group:billing*', 'acl allow shop producer topic:orders host=10.1.0.0/16',
            'quota set user=analytics fetch=20MB request=50%', 'quota set user=* produce=100MB', 'quota set ip=10.1.4.2 connections=20']
# Each scene is the name of a picture, followed by tmux key names or text to type.
HEALTHY = [
    ('brokers', '2'), ('topics', '3', 'j'), ('topic-configs', 'd'),
    ('partitions-healthy', 'Escape', 'Enter'), ('leader-picker', 'L'), ('leader-preview', 'Enter'),
    ('messages', 'Escape', 'Enter'), ('message', 'Enter'), ('produce', 'Escape', 'R', 'Enter'),
    ('search', 'Escape', '3', 't', '/key=customer-42', 'Enter'), ('groups', '5'), ('group', 'Enter'), ('reset-prompt', 'o', 'Tab'),
    ('reset-preview', 'Enter'), ('quorum', 'Escape', '6'), ('configs', '9'), ('log-dirs', '0'), ('help', '?'),
    ('contexts', ':contexts', 'Enter'), ('command-prompt', '2', ':'), ('drain-preview', 'drain 4', 'Enter'),
    ('evacuate-preview', 'Escape', 'E'), ('delete-preview', 'Escape', ':topic delete users', 'Enter'),
    ('users', 'Escape', 'u', 'j'), ('acls', 'u'), ('quotas', 'u'), ('acl-explain', ':acl explain analytics read topic:payments', 'Enter'),
    ('acl-preview', '+', 'audit consumer topic:orders group:audit-*', 'Enter'),
    ('transactions', 'Escape', '2', 'T'), ('transaction', 'Enter'), ('abort-preview', 'A'),
]
BROKER_DOWN = [('overview', '1'), ('brokers-down', '2'), ('partitions', '4', 'j'), ('events', '7'), ('playback', '1', '[')]
PUBLISHED = ['overview-132x38', 'partitions-132x38', 'overview-healthy-80x24', 'drain-preview-80x24',
             'search-132x38']


def free_ports(count):
    with contextlib.ExitStack() as stack:
        return [stack.enter_context(socket.create_server(('127.0.0.1', 0))).getsockname()[1] for _ in range(count)]


class Demo:
    """A cluster, its clients and the consoles. The exit stack stops them all."""

    def __init__(self, options, stack):
        self.options, self.stack = options, stack
        self.work = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        os.environ.update(LC_ALL='C.UTF-8', NO_COLOR='', XDG_STATE_HOME=str(self.work), XDG_CONFIG_HOME=str(self.work))
        ports = free_ports(7)
        self.bootstrap = '127.0.0.1:%d' % ports[0]
        (self.work / 'barnabas').mkdir(0o700)
        (self.work / 'barnabas/console.ini').write_text('[shop]\nbootstrap.servers = %s\n' % self.bootstrap)
        self.brokers = {node: self.start_broker(node, ports) for node in (1, 2, 3, 4)}
        for node, broker in self.brokers.items():
            if not any(line.startswith(b'address') for line in broker.stdout):
                raise SystemExit('broker %d did not start' % node)

    def spawn(self, *command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL):
        process = subprocess.Popen(command, bufsize=0, stdin=stdin, stdout=stdout, stderr=subprocess.DEVNULL)
        self.stack.callback(process.wait)
        self.stack.callback(process.kill)
        return process

    def start_broker(self, node, ports):
        listeners = 'PLAINTEXT://127.0.0.1:%d' % ports[node - 1]
        settings = {'replica.fetch.max.bytes': 65536,  # Small fetches make a reassignment's progress visible.
                    'node.id': node, 'broker.rack': 'rack-%d' % node, 'offsets.topic.num.partitions': 4,
                    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer', 'super.users': 'User:ANONYMOUS',
                    'transaction.state.log.num.partitions': 4,
                    'min.insync.replicas': 2, 'process.roles': 'broker,controller' if node < 4 else 'broker',
                    'listeners': listeners + (',CONTROLLER://127.0.0.1:%d' % ports[node + 3] if node < 4 else ''),
                    'controller.quorum.voters': ','.join('%d@127.0.0.1:%d' % (n, ports[n + 3]) for n in (1, 2, 3))}
        return self.spawn(self.options.barnabasd, '--data-dir', self.work / ('data-%d' % node),
                          *('--set=%s=%s' % setting for setting in settings.items()), stdout=subprocess.PIPE)

    def command(self, *words, stdin=b''):
        subprocess.run([self.options.barnabas, '-c', 'shop', *words], input=stdin, check=True, stdout=subprocess.DEVNULL)

    def start_traffic(self):
        """Returns the consumer process of each group."""
        kcat = 'kcat', '-E', '-b', self.bootstrap
        for topic, (partitions, rate, size) in TOPICS.items():
            self.command('topic', 'create', topic, str(partitions), '3')
            producer = self.spawn(*kcat, '-P', '-K|', '-t', topic, '-X', 'linger.ms=100', stdin=subprocess.PIPE)
            threading.Thread(target=produce, args=(producer.stdin, rate, size), daemon=True).start()
        for topic in 'orders', 'shipments':  # kcat keeps its transaction open until its input ends.
            self.command('topic', 'create', topic + '-audit', '3', '3')
            self.spawn(*kcat, '-P', '-K|', '-t', topic + '-audit', '-X', 'transactional.id=%s-writer' % topic,
                       '-X', 'transaction.timeout.ms=900000', stdin=subprocess.PIPE).stdin.write(b''.join(b'%d|ok\n' % n for n in range(900)))
        return {group: self.spawn(*kcat, '-X', 'auto.commit.interval.ms=1000', '-X', 'client.id=' + group, '-G', group, topic)
                for group, topic in GROUPS.items()}

    def tmux(self, *args):
        return subprocess.check_output(['tmux', '-u', '-S', self.work / 'tmux', '-f', '/dev/null', *args], encoding='utf-8')

    def start_consoles(self):
        self.stack.callback(self.tmux, 'kill-server')
        for name, columns, rows, environment in TERMINALS:
            self.tmux('new-session', '-d', '-s', name, '-x', str(columns), '-y', str(rows), 'env', 'TERM=tmux-256color',
                      *environment, self.options.barnabas, '-c', 'shop', '--interval', '1')

    def press(self, *keys, terminals=TERMINALS):
        for key in keys:
            for name, *_ in terminals:
                self.tmux('send-keys', '-t', name + ':', key)
            time.sleep(0.4)  # Without a pause, Escape and the next key would form an escape sequence.

    def tour(self, scenes):
        for scene, *keys in scenes:
            print(scene, flush=True)
            self.press(*keys)
            time.sleep(1.5)
            for name, columns, rows, _ in TERMINALS:
                svg = terminal_svg.render(self.tmux('capture-pane', '-t', name + ':', '-p', '-e', '-N'), columns, rows)
                (self.options.folder / ('%s-%s.svg' % (scene, name))).write_text(svg, encoding='utf-8')


def produce(pipe, rate, size):
    """Writes JSON records at a rate that swings around `rate`, until the producer exits."""
    numbers = itertools.count(1000)
    period = random.uniform(6, 8)
    with contextlib.suppress(BrokenPipeError):
        while True:
            count = math.ceil(rate / 3 * (1 + 0.9 * math.sin(time.monotonic() / period)))
            pipe.write(''.join('customer-%d|%s\n' % (n % 997, json.dumps(
                {'id': n, 'total': random.randrange(20000) / 100, 'currency': 'EUR', 'trace': random.randbytes(size // 2).hex()}))
                for n in itertools.islice(numbers, count)).encode())
            time.sleep(1 / 3)


def capture(demo):
    consumers = demo.start_traffic()
    for line in SECURITY:
        demo.command(*line.split(), stdin=os.urandom(16).hex().encode())
    demo.start_consoles()
    print('collecting data for the graphs', flush=True)
    time.sleep(15)
    consumers['analytics'].terminate()
    demo.tour(HEALTHY)
    demo.press('Escape', '1')
    time.sleep(15)
    demo.tour([('overview-healthy',)])
    demo.brokers[2].kill()
    time.sleep(15)
    demo.tour(BROKER_DOWN)
    demo.command('throttle', '200KB')
    demo.press('Escape', '8')
    demo.press(':drain 2', 'Enter', terminals=TERMINALS[:1])  # Only one console can run the drain.
    time.sleep(3)
    demo.press('End', 'y', terminals=TERMINALS[:1])
    time.sleep(8)
    demo.tour([('drain-progress',), ('reassignments', 'Escape', '8')])
    demo.brokers[3].kill()
    demo.press('1')
    time.sleep(20)
    demo.tour([('overview-quorum-lost',), ('partitions-quorum-lost', '4')])


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('folder', type=Path, help='where to write the pictures')
    parser.add_argument('--barnabas', default='build/release/console/barnabas')
    parser.add_argument('--barnabasd', default='build/release/broker/barnabasd')
    parser.add_argument('--publish', action='store_true', help='replace the pictures in the README and the guide')
    options = parser.parse_args()
    options.folder.mkdir(parents=True, exist_ok=True)
    with contextlib.ExitStack() as stack:
        capture(Demo(options, stack))
    if options.publish:
        for name in PUBLISHED:
            shutil.copy(options.folder / (name + '.svg'), Path(__file__).with_name('screenshots'))


if __name__ == '__main__':
    main()
