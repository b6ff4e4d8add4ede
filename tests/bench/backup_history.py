"""Compares the cost of a backup's history with that in the previous release, or in another baseline.

    python3 -m tests.bench.backup_history [--build DIR] [--baseline COMMIT_OR_BARNABASD] [requests] [restore]

requests  Counts the steady requests to the store and the stored bytes, for an append-only topic with retention, a busy
          compacted topic and an idle one. One second stands for a target of 15 minutes. Takes about two minutes.
restore   Writes 1,344 points, which are a week at that target, of which the log retains a day. New clusters then restore the
          newest point. The time runs until every partition returns its first and its last batch. Takes about three minutes.

Both releases run one node with an S3 server on loopback, and use the console of this build. The data is kept under $TMPDIR
(default /var/tmp). Exits with 1 if a target is missed.
"""
import argparse
import contextlib
import os
import statistics
import subprocess
import sys
import time
from xml.etree import ElementTree

from tests.bench.restore import Relay, report
from tests.support.cluster import Broker, wait_for
from tests.support.programs import BUILD
from tests.support.record_batch_builder import batch_of
from tests.support.s3_server import S3Server
from tests.support.software import Barnabas, older_release

RECORDS, TARGET_S, HISTORY_S, KEYS = 10, 1, 48, 1000
WORKLOADS = {'append-only': {'retention.ms': HISTORY_S * 1000 // 7}, 'compacted': {'cleanup.policy': 'compact'}, 'idle': {}}


def records(number):
    return batch_of([bytes(100)] * RECORDS, keys=[b'%d' % ((number * RECORDS + i) % KEYS) for i in range(RECORDS)])


def stored_bytes(s3, prefix):
    query, total = {'list-type': '2', 'prefix': prefix}, 0
    while True:
        page = ElementTree.fromstring(s3.request('GET', '', query)[1])
        total += sum(int(size.text) for size in page.iterfind('{*}Contents/{*}Size'))
        query['continuation-token'] = page.findtext('{*}NextContinuationToken')
        if not query['continuation-token']:
            return total


def start_node(software, s3, url, prefix, *settings):
    store = {**s3.settings(), 'rsm.config.storage.s3.endpoint.url': url, 'rsm.config.key.prefix': prefix}
    node = Broker(*map('='.join, store.items()), 'remote.log.storage.system.enable=true', 'remote.backup.target.min.ms=1',
                  'rlmm.config.remote.log.metadata.topic.num.partitions=1', *settings, software=software)
    node.start()
    return node


class Source:
    """A node that backs up the topic `t` through a relay of its own."""

    def __init__(self, software, s3, prefix, partitions, configs, *settings):
        self.relay, self.prefix, self.partitions = Relay(s3), prefix, partitions
        # The scrubber of segments is the same in both releases, and would lower the ratio.
        self.node = start_node(software, s3, self.relay.url, prefix, 'remote.log.scrubber.interval.ms=0',
                               'log.initial.task.delay.ms=0', *settings)
        self.conn = self.node.connect()
        wait_for('the topic', lambda: self.conn.create_topic('t', partitions, 1, [(k, str(v)) for k, v in configs.items()]) == 0)
        wait_for('a description', lambda: 'partition' in self.relay.kinds)

    def write(self, batch):
        results = self.conn.produce('t', dict.fromkeys(range(self.partitions), batch))
        assert all(error == 0 for error, _ in results.values()), results

    def count_requests(self):
        """Omits the requests that do not grow with the number of partitions."""
        return sum(kind not in ('owner', 'cluster') for kind in self.relay.kinds)


def measure_requests(releases, s3, _):
    settings = ('remote.log.manager.task.interval.ms=33', 'log.retention.check.interval.ms=333', 'log.cleaner.backoff.ms=17',
                'log.scrubber.backoff.ms=4000')
    extras = {'old': {}, 'new': {'remote.backup.history.ms': HISTORY_S * 1000}}
    sources = {(workload, name): Source(software, s3, f'{workload}-{name}/', 1,
                                        {'remote.backup.target.ms': TARGET_S * 1000, **configs, **extras[name]}, *settings)
               for workload, configs in WORKLOADS.items() for name, software in releases.items()}
    number = 0
    for seconds in HISTORY_S * 1.25, HISTORY_S:  # The first phase fills the history.
        before, first = {key: source.count_requests() for key, source in sources.items()}, number
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            for (workload, _), source in sources.items():
                if workload != 'idle' or number == 0:
                    source.write(records(number))
            number += 1
            time.sleep(0.02)
    rates = {key: (source.count_requests() - before[key]) * TARGET_S / HISTORY_S for key, source in sources.items()}
    for source in sources.values():
        source.node.close()
    print('a busy topic wrote %d bytes within the history' % ((number - first) * len(records(0))))
    for workload in WORKLOADS:
        old, new = (rates[workload, name] for name in releases)
        print('%s: %d stored bytes before, %d now' % (workload, *(stored_bytes(s3, f'{workload}-{name}/') for name in releases)))
        figures = '%.1f requests per target before, %.1f now' % (old, new)
        if workload == 'idle':
            yield report(workload, figures, new <= 3.5, 'only the checks, about 3')
        else:
            yield report(workload, figures + ', ratio %.2f' % (new / old), new <= 1.2 * old, 'at most 1.20')


def fill_history(releases, s3, options):
    """Returns the first and the last batch's offsets. The old release needs no history, so one batch stands for that part."""
    first = options.points - options.points // 7
    for name, software in releases.items():
        source = Source(software, s3, f'week-{name}/', options.partitions, {'remote.backup.target.ms': 20},
                        'remote.log.manager.task.interval.ms=10', 'log.retention.check.interval.ms=100')
        batches = [records(number) for number in range(options.points)]
        if name == 'old':
            batches[:first] = [batch_of([b''] * first * RECORDS)]
        for number, batch in enumerate(batches, 1):
            source.write(batch)
            deadline = time.monotonic() + 60
            while source.relay.kinds.count('manifest put') < number * options.partitions:
                assert time.monotonic() < deadline, source.node.log()
                time.sleep(0.005)
        for partition in range(options.partitions):
            assert source.conn.delete_records('t', partition, first * RECORDS) == 0
        time.sleep(3)  # The restore checks that the description has caught up.
        source.node.close()
        print('%s: %d uploads, %d stored bytes' % (name, source.relay.kinds.count('manifest put'), stored_bytes(s3, source.prefix)), flush=True)
    return first * RECORDS, (options.points - 1) * RECORDS


def time_restore(name, software, s3, url, offsets, options):
    with contextlib.closing(start_node(software, s3, url, 'restored-%d/' % time.time_ns())) as node, node.connect() as conn:
        wait_for('the node', lambda: conn.create_topic('ready', 1, 1) == 0)
        start = time.monotonic()
        done = subprocess.run([options.build + '/console/barnabas', '-b', node.address, 'backup', 'restore', 't', '--source',
                               f'week-{name}/', '--no-wait', '--no-groups', 'remote.backup.target.ms=-1'], capture_output=True,
                              stdin=subprocess.DEVNULL, text=True, env=dict(os.environ, XDG_STATE_HOME=node.root))
        assert done.returncode == 0, done.stdout + done.stderr
        wait_for('the records', lambda: all(conn.fetch('t', partition, offset, 1) for partition in range(options.partitions)
                                            for offset in offsets), max_pause_s=0.005)
        seconds = time.monotonic() - start
        assert not conn.fetch('t', 0, offsets[0] - 1, 1), 'the restored point is not the newest one'
        return seconds


def measure_restore(releases, s3, options):
    offsets = fill_history(releases, s3, options)
    for name, software in releases.items():
        relay = Relay(s3)
        time_restore(name, software, s3, relay.url, offsets, options)
        print('%s: %d requests for a restore' % (name, len(relay.kinds)), flush=True)
    runs = [[time_restore(*release, s3, s3.url, offsets, options) for release in releases.items()] for _ in range(options.pairs)]
    ratio = statistics.median(new / old for old, new in runs)
    yield report('restore', '%.2f s before, %.2f s now, ratio %.2f' % (*map(statistics.median, zip(*runs)), ratio), ratio <= 1.2, 'at most 1.20')


def main():
    parts = {'requests': measure_requests, 'restore': measure_restore}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('parts', nargs='*', default=list(parts))
    parser.add_argument('--build', default=str(BUILD))
    parser.add_argument('--baseline')
    for name, default in ('--points', 1344), ('--partitions', 2), ('--pairs', 7):
        parser.add_argument(name, type=int, default=default)
    options = parser.parse_args()
    releases = {'old': older_release(options.baseline), 'new': Barnabas(options.build + '/broker/barnabasd')}
    with S3Server() as s3:
        results = [is_met for part in options.parts for is_met in parts[part](releases, s3, options)]
    sys.exit(0 if all(results) else 1)


if __name__ == '__main__':
    main()
