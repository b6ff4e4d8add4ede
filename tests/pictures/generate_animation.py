"""Records the tour's animation: a broker fails and returns, and the operator moves a partition's leader back to it.

The script starts three brokers and the demo's clients, drives the console in tmux, and replaces common/docs/screenshots/failover.svg. Before
the failure, it also replaces the two pictures of the overview. It takes about seven minutes and needs tmux and kcat.

    BARNABAS_BUILD=build/release python3 -m tests.pictures.generate_animation
"""
import contextlib
import os
import re
import subprocess
import sys
import time
from pathlib import Path

from tests.pictures import terminal_svg
from tests.support.cluster import Cluster
from tests.support.programs import BARNABAS
from tests.support.tmux_driver import Terminal

ROOT = Path(__file__).resolve().parents[2]
COLUMNS, ROWS = 112, 27
OVERVIEWS = {'overview-132x38': (132, 38), 'overview-healthy-80x24': (80, 24)}
WARM_UP_S = 255  # The trends then have all of their eight points.
TOPICS = {'page-views': 6, 'orders': 6, 'payments': 3, 'stock': 3, 'invoices': 1}


class Recorder:
    """Collects frames in real time. Each has a caption below the screen."""

    def __init__(self, terminal):
        self.terminal, self.frames, self.caption = terminal, [], ''

    def watch(self, seconds):
        for _ in range(seconds):
            time.sleep(1)
            self.frames.append(('%s\x1b[0m\n\x1b[7;1m%s' % (self.terminal.styled_screen(), self.caption.center(COLUMNS)), 1))

    def watch_until(self, pattern):
        for _ in range(60):
            self.watch(1)
            if re.search(pattern, self.terminal.screen(), re.MULTILINE):
                return
        raise SystemExit('the screen never showed %r:\n%s' % (pattern, self.terminal.screen()))

    def step(self, caption, *keys, until='', seconds=2):
        print(caption, flush=True)
        self.caption = caption
        if keys:
            self.terminal.keys(*keys)
        self.watch_until(until)
        self.watch(seconds)


def record(cluster, recorder):
    rows = cluster.partitions('orders')
    partition = min(number for number, row in rows.items() if row['leader'] == 2)
    recorder.terminal.keys('4', '/^orders', 'Enter', *'j' * partition, '1')
    recorder.step('Three brokers serve a small shop')
    recorder.step('4 shows the partitions. Broker 2 leads orders-%d' % partition, '4')
    cluster.broker(2).kill9()
    recorder.step('kill -9 broker 2: its partitions get new leaders', until=r'orders +%d +[13] ' % partition)
    recorder.step('The overview names the cause', '1', until='broker 2 is down')
    cluster.broker(2).start(wait=False)
    recorder.step('Broker 2 restarts, catches up and rejoins the ISRs', '4', until=r'\A.*\n *ok')
    recorder.step('L chooses a new leader for orders-%d' % partition, 'L', seconds=1)
    recorder.step('Every change is previewed', '2', until='y: ')
    recorder.step('y applies it', 'y', until='Broker 2 leads', seconds=1)
    recorder.step('Broker 2 leads orders-%d again' % partition, 'Enter')


def main():
    os.environ.update(LC_ALL='C.UTF-8', NO_COLOR='')
    with contextlib.ExitStack() as stack:
        cluster = Cluster(3, 'min.insync.replicas=2', 'offsets.topic.num.partitions=1', 'transaction.state.log.num.partitions=1')
        stack.callback(cluster.close)
        cluster.start().command('cluster', 'check', '--wait', '--timeout', '60')
        for topic, partitions in TOPICS.items():
            cluster.command('topic', 'create', topic, str(partitions), '3')
            cluster.wait_in_sync(topic, partitions)
        shop = subprocess.Popen([sys.executable, '-B', ROOT / 'conf/demo/shop.py', cluster.bootstrap], stderr=subprocess.DEVNULL)
        stack.callback(shop.wait)
        stack.callback(shop.kill)
        config = Path(os.environ['XDG_CONFIG_HOME'], 'barnabas')
        config.mkdir(0o700, parents=True)
        (config / 'console.ini').write_text('[shop]\nbootstrap.servers = %s\n' % cluster.bootstrap)
        recorder = Recorder(Terminal('TERM=tmux-256color %s -c shop --interval 1' % BARNABAS, COLUMNS, ROWS))
        stack.callback(recorder.terminal.close)
        overviews = {name: Terminal('TERM=tmux-256color %s -c shop --from 0s' % BARNABAS, *size) for name, size in OVERVIEWS.items()}
        for terminal in overviews.values():
            stack.callback(terminal.close)
        time.sleep(WARM_UP_S)
        for name, terminal in overviews.items():
            picture = terminal_svg.render(terminal.styled_screen(), *OVERVIEWS[name])
            (ROOT / 'common/docs/screenshots' / (name + '.svg')).write_text(picture, encoding='utf-8')
        record(cluster, recorder)
    (ROOT / 'common/docs/screenshots/failover.svg').write_text(terminal_svg.animate(recorder.frames, COLUMNS, ROWS + 2), encoding='utf-8')


if __name__ == '__main__':
    main()
