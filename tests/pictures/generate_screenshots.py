"""Renders the main screens and dialogs of the console in colour, at each terminal size.

The script starts the realistic cluster of the console's tests, tours the console in tmux, kills brokers and tours it again.
It takes about seven minutes and needs tmux and kcat. It writes one SVG file for each picture. If rsvg-convert is installed, it
also writes PNG contact sheets, named sheet-SIZE-NUMBER.png.

    BARNABAS_BUILD=build/release python3 -m tests.pictures.generate_screenshots
"""
import argparse
import contextlib
import json
import math
import os
import shutil
import subprocess
import time
from pathlib import Path

from tests.console.mock_registry import MockRegistry
from tests.pictures import terminal_svg
from tests.support.cluster import wait_for
from tests.support.mock_connect import SINK, SOURCE, MockConnect
from tests.support.programs import BARNABAS, ROOT
from tests.support.realistic_cluster_fixture import GROUPS, HOT_CLIENT, HOT_PARTITION, STALLED_GROUP, TOPICS, RealisticCluster
from tests.support.tmux_driver import Terminal

# The name, size and extra environment of each terminal.
TERMINALS = [('80x24', 80, 24, []), ('132x38', 132, 38, []), ('160x45', 160, 45, []),
             ('light-80x24', 80, 24, ["COLORFGBG='0;15'"]), ('light-160x45', 160, 45, ["COLORFGBG='0;15'"]),
             ('plain', 80, 24, ['LC_ALL=C', 'NO_COLOR=1'])]
IDLE_TOPICS = 200
SETTINGS = ['authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer', 'super.users=User:ANONYMOUS',
            'transaction.state.log.num.partitions=4',
            'replica.fetch.max.bytes=65536']  # Small fetches make a reassignment's progress visible.
SECURITY = ['user create analytics', 'user create billing', 'user create shop scram-sha-512', 'acl create * describe topic:*',
            'acl create analytics consumer topic:* group:analytics', 'acl create --deny analytics read topic:payments',
            'acl create billing consumer topic:payments group:billing*', 'acl create shop producer topic:orders host=10.1.0.0/16',
            'quota alter user=analytics fetch=20MB request=50%', 'quota alter user=* produce=100MB', 'quota alter ip=10.1.4.2 connections=20']
# Each scene is the name of a picture, followed by tmux key names or text to type.
HEALTHY = [
    ('chart', 'f'), ('leaders-healthy', 'Escape', '6'), ('brokers', '2'), ('broker', 'Enter'), ('broker-settings', 'BTab', 'BTab'), ('menu', 'Escape', 'a'),
    ('topics', 'Escape', '3', 'j'), ('topic', 'Enter'), ('topic-configs', 'Escape', 'd'),
    ('partitions-healthy', 'Escape', '4'), ('sort-picker', 's'),
    ('leader-picker', 'Escape', 'L'), ('leader-preview', 'Enter'),
    ('leaders-picker', 'Escape', 'C-a', 'L'), ('leaders-preview', 'o', '1'), ('partition', 'Escape', 'U', ':partition describe %s-%d' % HOT_PARTITION, 'Enter'),
    ('messages', 't'), ('message', 'Enter'), ('produce', 'Escape', 'a', 'republish', 'Enter', 'Enter'),
    ('search', 'Escape', '3', '/' + HOT_PARTITION[0], 'Enter', 't', '/:499.', 'Enter'), ('groups', '5'),
    ('group', '/' + STALLED_GROUP, 'Enter', 'Enter'), ('group-topics', 'Tab'), ('members', 'Tab'),
    ('reset-prompt', 'BTab', 'BTab', 'o', 'Tab'), ('reset-preview', 'Enter'),
    ('clients', 'Escape', ':clients', 'Enter'), ('client', 'Enter'), ('quorum', 'Escape', '9'),
    ('configs', ':configs', 'Enter'), ('log-dirs', 'BTab'),
    ('log-dir', 'Enter'), ('help', '?'), ('contexts', ':contexts', 'Enter'), ('command-prompt', '2', ':'),
    ('drain-preview', 'broker drain 4', 'Enter'), ('evacuate-preview', 'Escape', 'a', 'evacuate', 'Enter'),
    ('delete-preview', 'Escape', ':topic delete ' + TOPICS[-1], 'Enter'),
    ('users', 'Escape', ':users', 'Enter', 'j'), ('acls', 'Tab'), ('limits', 'Tab'), ('expiry', 'Tab'),
    ('acl-explain', ':acl check analytics read topic:payments', 'Enter'),
    ('acl-preview', '+', 'audit consumer topic:orders group:audit-*', 'Enter'),
    ('transactions', 'Escape', ':transactions', 'Enter'), ('transaction', 'Enter'), ('abort-preview', 'x'),
    ('what-if', 'Escape', ':cluster what-if --broker 1,3', 'Enter'),
    ('truncate-preview', 'Escape', ':topic truncate ' + TOPICS[0], 'Enter'), ('features', 'Escape', ':cluster describe --features', 'Enter'),
    ('certificates', ':cluster describe --certificates', 'Enter'), ('damage', ':partition list --damage', 'Enter'),
    ('retention-preview', ':topic alter %s retention.ms=1m' % TOPICS[0], 'Enter'), ('links', 'Escape', ':links', 'Enter'),
    ('set-aside', ':set-aside list', 'Enter'), ('failures', ':failures', 'Enter'),
    ('subjects', ':schemas', 'Enter'), ('subject', 'Enter'), ('schema', 'Enter'), ('schema-diff', ':schema describe --diff orders-value', 'Enter'),
    ('backups', ':backups', 'Enter'), ('overview-notice', 'Escape', '1', 'Home', 'j'),
]
CONNECT = [('connectors', ':connectors', 'Enter'),
           ('connector', 'Enter'), ('connector-offsets', ':connector describe --offsets review-moderation', 'Enter'),
           ('connector-plugins', ':connector list --plugins', 'Enter'), ('overview-connector', '1', 'Home')]
BROKER_DOWN = [('overview', '1', 'Home'), ('brokers-down', '2'), ('leaders', '6'),
               ('partitions', '4', 'g', 'j'), ('events', '7'), ('incident', '/fenced', 'Enter', 'Enter'), ('playback', '1', '[')]
PUBLISHED = ['partitions-132x38', 'drain-preview-80x24', 'search-132x38', 'connectors-80x24',
             'menu-80x24', 'leaders-80x24']


class Tour:
    """The cluster, its clients and one console for each terminal. The exit stack stops them all."""

    def __init__(self, folder, stack):
        self.folder, self.stack, self.terminals, self.scenes = folder, stack, [], []
        self.cluster = RealisticCluster(5, *SETTINGS)
        stack.callback(self.cluster.close)
        self.cluster.start()
        self.connect = MockConnect()
        stack.callback(self.connect.close)
        for group, topics in list(GROUPS.items())[4:6]:
            self.connect.add(group.split('.')[-1], SINK, topics=','.join(topics),
                             **{'tasks.max': '3', 'consumer.override.group.id': group, 'connection.password': os.urandom(8).hex()})
        for topic in TOPICS[:3]:
            self.connect.add('shop-' + topic.split('.')[-2], SOURCE, topic=topic)
        registry = MockRegistry()
        stack.callback(registry.close)
        for fields in ['order', 'total'], ['order', 'total', 'currency']:
            schema = {'type': 'record', 'name': 'Order', 'fields': [{'name': name, 'type': 'string', 'default': ''} for name in fields]}
            registry.add('orders-value', {'schema': json.dumps(schema)})
        config = Path(os.environ['XDG_CONFIG_HOME'], 'barnabas')
        config.mkdir(0o700, parents=True)
        (config / 'console.ini').write_text('[prod]\nbootstrap.servers = %s\nconnect.url = %s\nschema.registry.url = %s\ncolour = purple\n'
                                            % (self.cluster.bootstrap, self.connect.url, registry.url))

    def create_idle_topics(self):
        file = self.folder / 'idle.yaml'
        file.write_text('topics:\n' + ''.join('- {name: prod.eu-central-1.archive.feed-%03d.v1, partitions: 1, replication_factor: 3}\n' % n for n in range(IDLE_TOPICS)))
        self.cluster.command('--timeout', '120', 'cluster', 'apply', str(file))

    def vary_traffic(self):
        """Makes the traffic swing, so that the graphs have a shape."""
        averages = {producer: producer.rates for name, producer in self.cluster.workload.producers.items() if name != HOT_CLIENT}

        def step(_):
            now = time.monotonic()
            for producer, rates in averages.items():
                factor = 1 + 0.6 * math.sin(now / 11) + 0.25 * math.sin(now / 4.3)
                producer.rates = {partition: rate * factor for partition, rate in rates.items()}
        self.cluster.workload.repeat(1, step)

    def open_transaction(self, name, topic):
        """kcat keeps its transaction open until its input ends."""
        process = subprocess.Popen(['kcat', '-E', '-b', self.cluster.bootstrap, '-P', '-K|', '-t', topic, '-X', 'transactional.id=' + name,
                                    '-X', 'transaction.timeout.ms=900000'], bufsize=0, stdin=subprocess.PIPE, stderr=subprocess.DEVNULL)
        self.stack.callback(process.wait)
        self.stack.callback(process.kill)
        process.stdin.write(b''.join(b'%d|ok\n' % n for n in range(900)))

    def start_consoles(self):
        for _, columns, rows, environment in TERMINALS:
            self.terminals.append(Terminal(' '.join(['TERM=tmux-256color', *environment, BARNABAS, '-c prod --interval 1']), columns, rows))
            self.stack.callback(self.terminals[-1].close)

    def press(self, *keys, terminals=None):
        for key in keys:
            for terminal in terminals or self.terminals:
                terminal.keys(key)
            time.sleep(0.4)  # Without a pause, Escape and the next key would form an escape sequence.

    def await_previews(self):
        wait_for('the previews are complete', lambda: all('\nWaiting for' not in terminal.screen() for terminal in self.terminals))

    def show(self, scenes):
        for scene, *keys in scenes:
            print(scene, flush=True)
            self.press(*keys)
            time.sleep(2)
            self.await_previews()
            self.scenes.append(scene)
            for terminal, (name, columns, rows, _) in zip(self.terminals, TERMINALS):
                svg = terminal_svg.render(terminal.styled_screen(), columns, rows, light=name.startswith('light'))
                (self.folder / ('%s-%s.svg' % (scene, name))).write_text(svg, encoding='utf-8')


def capture(tour):
    cluster = tour.cluster
    tour.create_idle_topics()
    tour.vary_traffic()
    tour.open_transaction('audit-writer', TOPICS[-2])
    tour.open_transaction('export-writer', TOPICS[-3])
    for line in SECURITY:
        cluster.command(*line.split(), data=os.urandom(16).hex())
    tour.start_consoles()
    print('collecting data for the graphs', flush=True)
    time.sleep(120)  # The stalled group's backlog, written at once, must have left the chart when a broker is killed.
    tour.show([('overview-healthy',)] + HEALTHY)
    tour.connect.fail('review-moderation', 1)
    tour.show(CONNECT)
    tour.connect.fail('review-moderation', 1, trace=None)
    cluster.broker(2).kill9()
    time.sleep(15)
    tour.show(BROKER_DOWN)
    cluster.command('cluster', 'throttle', '200KB')
    tour.press('Escape', '9', 'Tab')
    tour.press(':broker drain 2', 'Enter', terminals=tour.terminals[:1])  # Only one console can run the drain.
    time.sleep(2)
    tour.await_previews()
    tour.press('End', 'y', terminals=tour.terminals[:1])
    time.sleep(5)
    tour.show([('drain-progress',), ('reassignments', 'Escape', '9', 'Tab'), ('healing', ':healing describe', 'Enter'),
               ('changes', ':change list', 'Enter'), ('change', 'Enter')])
    cluster.broker(3).kill9()
    cluster.broker(4).kill9()
    tour.press('1')
    time.sleep(20)
    tour.show([('overview-quorum-lost',), ('partitions-quorum-lost', '4', 'Home')])


def write_contact_sheets(folder, scenes):
    for name, columns, rows, _ in TERMINALS:
        per_row, per_sheet = (3, 12) if columns <= 80 else (2, 6)
        for first in range(0, len(scenes), per_sheet):
            pictures = {scene: (folder / ('%s-%s.svg' % (scene, name))).read_text(encoding='utf-8') for scene in scenes[first:first + per_sheet]}
            subprocess.run(['rsvg-convert', '-o', folder / ('sheet-%s-%02d.png' % (name, first // per_sheet + 1))], check=True,
                           input=terminal_svg.contact_sheet(pictures, columns, rows, per_row).encode())


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('folder', type=Path, help='where to write the pictures')
    parser.add_argument('--publish', action='store_true', help='replace the pictures in the README and the manual')
    options = parser.parse_args()
    options.folder.mkdir(parents=True, exist_ok=True)
    os.environ.update(LC_ALL='C.UTF-8', NO_COLOR='')
    with contextlib.ExitStack() as stack:
        tour = Tour(options.folder, stack)
        capture(tour)
    if shutil.which('rsvg-convert'):
        write_contact_sheets(options.folder, tour.scenes)
    if options.publish:
        for name in PUBLISHED:
            shutil.copy(options.folder / (name + '.svg'), ROOT / 'common/docs/screenshots')


if __name__ == '__main__':
    main()
