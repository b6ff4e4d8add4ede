"""The wall time of the console's reading commands on a healthy cluster, from the first commit of its only consumer on.

    python3 -m tests.bench.console.waits [--nodes N] [--runs N] [--standard-apis]

The cluster has just been started. One producer writes 20 records a second, and one kcat keeps up with it in a group.
The exit status is 1 if the slowest run of a command misses the target, which does not apply to --standard-apis.
BARNABAS and BARNABASD name the programs, which should be release builds.
"""

import argparse
import contextlib
import statistics
import sys
import time

from tests.support.cluster import Cluster
from tests.support.steady_traffic import steady_traffic

TARGET_S = 0.3
COMMANDS = 'cluster check', 'cluster describe', 'group describe readers', 'group list --format json'


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--nodes', type=int, default=1)
    parser.add_argument('--runs', type=int, default=10)
    parser.add_argument('--standard-apis', action='store_true', help='sample, as on Apache Kafka')
    args = parser.parse_args()
    options = ['--standard-apis'] if args.standard_apis else []
    seconds = {command: [] for command in COMMANDS}
    with contextlib.closing(Cluster(args.nodes).start()) as cluster, steady_traffic(cluster, 'orders', 'readers'):
        for _ in range(args.runs):
            for command in COMMANDS:
                began = time.monotonic()
                cluster.command(*command.split(), *options)
                seconds[command].append(time.monotonic() - began)
            time.sleep(0.7)  # The runs then fall at different times between two commits.
    print(f'{"command":28}{"first":>8}{"median":>8}{"slowest":>9}')
    for command, runs in seconds.items():
        print(f'{command:28}{runs[0]:8.3f}{statistics.median(runs):8.3f}{max(runs):9.3f}')
    return int(not args.standard_apis and max(map(max, seconds.values())) > TARGET_S)


if __name__ == '__main__':
    sys.exit(main())
