"""Compares the instructions that two consoles execute for one refresh, which a busy machine does not distort.

    python3 -m tests.bench.console.refresh_instructions BASELINE_CONSOLE [--standard-apis]

Both consoles run under callgrind, and show the same screen of one real cluster. In each round, 1 % of the partitions
are written and committed, and both consoles are told to refresh. The cheapest round counts, because the console
also redraws once a second. The exit status is 1 if a screen needs more than 1.05 times the baseline's instructions.
BARNABAS and BARNABASD name the programs, which should be release builds.
"""

import argparse
import re
import subprocess
import sys
import time
from pathlib import Path

from tests.bench.console.large_cluster import Workload, report
from tests.bench.console.list_cpu import Console
from tests.support import resources
from tests.support.cluster import KAFKA_TIMEOUTS, Cluster, wait_for
from tests.support.programs import BARNABAS

MAX_RATIO, WARM_UP_ROUNDS, QUIET_S = 1.05, 2, 0.25
SCREENS = {'1': 'overview', '3': 'topics', '4': 'partitions', '5': 'groups'}


class CountedConsole(Console):
    def __init__(self, command, folder):
        folder.mkdir()
        self.folder = folder
        super().__init__(
            ['valgrind', '-q', '--tool=callgrind', f'--callgrind-out-file={folder}/counts', *command], folder
        )
        resources.on_close(lambda: (self.process.kill(), self.process.wait()))

    def wait_until_idle(self):
        def is_idle():
            before_ms = self.cpu_ms()
            time.sleep(QUIET_S)
            return self.cpu_ms() == before_ms and ') S ' in self.read_proc('stat')

        wait_for('the console is idle', is_idle, 600)

    def take_count(self):
        """Returns the instructions since the previous call."""
        subprocess.run(['callgrind_control', '--dump', str(self.process.pid)], check=True, capture_output=True)
        (path,) = self.folder.glob('counts.*')
        count = int(re.search(r'(?m)^summary: (\d+)', path.read_text())[1])
        path.unlink()
        return count

    def count_refresh(self):
        self.press(':refresh')
        self.wait_until_idle()
        self.take_count()
        self.press('\r')
        self.wait_until_idle()
        return self.take_count()


def compare_screen(key, consoles, workload, rounds):
    for console in consoles:
        console.press(key)
    counts = []
    for _ in range(WARM_UP_ROUNDS + rounds):
        workload.step()
        counts.append([console.count_refresh() for console in consoles])
    old, new = map(min, zip(*counts[WARM_UP_ROUNDS:], strict=True))
    text = f'{SCREENS[key]}: {new:,.0f} instructions, baseline {old:,.0f}, ratio {new / old:.3f}'
    return report(text, new <= MAX_RATIO * old)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('baseline', help='the console to compare with')
    parser.add_argument('--standard-apis', action='store_true', help='poll as on Apache Kafka')
    parser.add_argument('--partitions', type=int, default=3000, help='default: 3,000')
    parser.add_argument('--replicas', type=int, default=1, help='also the number of brokers (default: 1)')
    parser.add_argument('--groups', type=int, default=30, help='default: 30')
    parser.add_argument('--rounds', type=int, default=5, help='for each screen (default: 5)')
    options = parser.parse_args()
    options.active = options.partitions // 100
    settings = f'offsets.topic.replication.factor={options.replicas}', 'log.index.size.max.bytes=4096'
    cluster = Cluster(options.replicas, *settings, *KAFKA_TIMEOUTS).start()
    workload = Workload(cluster, options)
    workload.step()
    arguments = ['-b', cluster.bootstrap, '--interval', '600', '--timeout', '120']
    arguments += ['--standard-apis'] * options.standard_apis
    programs = {'baseline': options.baseline, 'current': BARNABAS}
    consoles = [CountedConsole([path, *arguments], Path(cluster.root, name)) for name, path in programs.items()]
    for console in consoles:
        wait_for('the first screen', lambda console=console: b'Topics' in console.output, 600)
        console.wait_until_idle()
    results = [compare_screen(key, consoles, workload, options.rounds) for key in SCREENS]
    return 0 if all(results) else 1


if __name__ == '__main__':
    sys.exit(main())
