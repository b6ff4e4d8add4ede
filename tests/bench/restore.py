"""Measures the restore of a tiered topic, and the requests that keep its description current, on an S3 server on loopback.

    python3 -m tests.bench.restore [BUILD_DIR [PAIRS [PARTITIONS [SEGMENTS [NODES]]]]]    default: 3 pairs, 100 partitions, 10,000 segments, 3 nodes

A cluster tiers two topics with SEGMENTS segments each, of 10 kB and of 100 kB, and is destroyed. A relay counts its
requests to the store; the first descriptions of a topic are counted separately. New clusters then restore one topic
each. The time runs from the start of `barnabas backup restore`, with its preview, until every partition has returned
its first and its last segment. A last restore through the relay counts the requests.

The data is kept under $TMPDIR (default /var/tmp), and needs up to 5 GB. A run takes about 15 minutes on two cores.
Build barnabasd and barnabas.
tests/support/s3_server.py describes the choice of the server. Exits with 1 if a target is missed.
"""
import collections
import contextlib
import json
import os
import re
import select
import socket
import socketserver
import statistics
import struct
import subprocess
import sys
import threading
import time

from tests.bench.broker_helpers import wait_for
from tests.bench.suite import systems
from tests.support import s3_server
from tests.support.kafka_client import Conn
from tests.support.programs import BUILD
from tests.support.record_batch_builder import batch

os.environ.setdefault('TMPDIR', '/var/tmp')  # /tmp is often in memory.
RECORDS_PER_SEGMENT, PERIOD_SECONDS, SOURCE = 10, 2, 'source/'
BATCHES = {'small': batch(RECORDS_PER_SEGMENT, 1000), 'large': batch(RECORDS_PER_SEGMENT, 10000)}
# The first pattern that matches a request line names its kind.
KINDS = {'owner': rb'owner\.marker', 'cluster': rb'barnabas\.backup.*(/|%2F)cluster', 'partition': rb'barnabas\.backup',
         'manifest put': rb'^PUT .*\.rsm-manifest', 'other': rb''}


class Relay(socketserver.ThreadingTCPServer):
    """Forwards connections to the S3 server, and records the kind of each request."""
    daemon_threads, request_queue_size = True, 128

    def __init__(self, s3):
        super().__init__(('127.0.0.1', 0), None)
        self.s3, self.kinds, self.url = s3, [], 'http://127.0.0.1:%d' % self.server_address[1]
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, client, _):
        with contextlib.suppress(OSError), socket.create_connection(('127.0.0.1', self.s3.port)) as server:
            for sock in client, server:
                sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := (sender := select.select([client, server], [], [])[0][0]).recv(1 << 18):
                # The broker waits for each response, so a request begins a read.
                if sender is client and (line := re.match(rb'[A-Z]+ /\S* HTTP/1', data)):
                    self.kinds.append(next(kind for kind, pattern in KINDS.items() if re.search(pattern, line[0])))
                (server if sender is client else client).sendall(data)

    def take_counts(self):
        """Returns the requests since the last call, once no partition has been described for three periods."""
        described = None
        while described != (described := self.kinds.count('partition')):
            time.sleep(3 * PERIOD_SECONDS)
        kinds, self.kinds = self.kinds, []
        return collections.Counter(kinds)


def report(name, figures, is_met, target):
    print('%-30s %s; target: %s%s' % (name, figures, target, '' if is_met else ' MISSED'), flush=True)
    return is_met


@contextlib.contextmanager
def connect(system):
    """Yields {node id: connection}."""
    with contextlib.ExitStack() as stack:
        yield {node.node_id: stack.enter_context(Conn(node.address)) for node in system.nodes}


class Benchmark:
    def __init__(self, build, s3, partitions, segments, nodes):
        self.build, self.s3, self.relay = build, s3, Relay(s3)
        self.partitions, self.depth, self.nodes = partitions, segments // partitions, nodes

    def start_cluster(self, prefix, url):
        settings = {**self.s3.settings(), 'rsm.config.storage.s3.endpoint.url': url, 'rsm.config.key.prefix': prefix,
                    'remote.log.storage.system.enable': 'true'}
        if prefix == SOURCE:
            settings.update({'remote.log.manager.task.interval.ms': '500', 'remote.backup.interval.ms': str(PERIOD_SECONDS * 1000)})
        # A log directory rolls only 2,000 small segments in a burst.
        extra_dirs = len(BATCHES) * self.partitions * self.depth // 1200 if prefix == SOURCE else 0
        return systems.Barnabas(self.build + '/broker/barnabasd', self.nodes, *map('='.join, settings.items()), extra_dirs=extra_dirs)

    def fill_topic(self, conns, topic):
        records, segments = BATCHES[topic], self.partitions * self.depth
        configs = [('remote.storage.enable', 'true'), ('retention.ms', '-1'), ('local.retention.bytes', '1'),
                   ('internal.segment.bytes', str(len(records) + 1))]
        wait_for('topic creation', lambda: conns[1].create_topic(topic, self.partitions, self.nodes, configs) == 0)
        wait_for('the first descriptions', lambda: self.relay.kinds.count('partition') >= self.partitions)
        print('%s: %d requests for the first descriptions' % (topic, self.relay.take_counts()['partition']), flush=True)
        start, leaders = time.monotonic(), conns[1].leaders(topic)
        for _ in range(self.depth + 1):  # The last batch closes the segment before it.
            for node in set(leaders.values()):
                results = conns[node].produce(topic, {index: records for (_, index), leader in leaders.items() if leader == node})
                assert all(error == 0 for error, _ in results.values()), results
        wait_for('the uploads', lambda: self.relay.kinds.count('manifest put') >= segments, 3600)
        counts = self.relay.take_counts()
        periods, uploads = int((time.monotonic() - start) / PERIOD_SECONDS) + 1, counts['manifest put']
        print('%s: %d reads of the owner object by %d brokers in %d periods' % (topic, counts['owner'], self.nodes, periods))
        return [report(topic + ': partition descriptions', '%d requests for %d segments' % (counts['partition'], uploads),
                       0 < counts['partition'] <= uploads, 'at most one each'),
                report(topic + ': cluster description', '%d requests in %d periods' % (counts['cluster'], periods),
                       counts['cluster'] <= periods, 'at most one each')]

    def await_records(self, conns, topic):
        for offset in 0, (self.depth - 1) * RECORDS_PER_SEGMENT:
            unread = set(range(self.partitions))

            def read_all():
                for (_, index), leader in conns[1].leaders(topic).items():
                    if index in unread and leader in conns and (data := conns[leader].fetch(topic, index, offset, 1)):
                        # The broker sets the offset and the leader epoch, in the first 16 bytes.
                        assert data.startswith(struct.pack('>q', offset)) and data[16:].startswith(BATCHES[topic][16:])
                        unread.remove(index)
                return not unread
            wait_for('the restored records', read_all, 600)

    def restore(self, topic, url):
        """Returns the seconds until the topic is readable in a new cluster."""
        with self.start_cluster('new-%d/' % time.time_ns(), url) as system, connect(system) as conns:
            wait_for('all brokers', lambda: conns[1].create_topic('ready', 1, self.nodes) == 0)
            os.sync()
            start = time.monotonic()
            done = subprocess.run([self.build + '/console/barnabas', '-b', system.address, 'backup', 'restore', topic,
                                   '--source', SOURCE, '--no-wait'], stdin=subprocess.DEVNULL, capture_output=True, text=True)
            assert done.returncode == 0, done.stdout + done.stderr
            self.await_records(conns, topic)
            return time.monotonic() - start

    def run(self, pairs):
        results = []
        with self.start_cluster(SOURCE, self.relay.url) as system:
            for topic in BATCHES:
                with connect(system) as conns:  # The uploads can outlast connections.max.idle.ms.
                    results += self.fill_topic(conns, topic)
        runs = [[self.restore(topic, self.s3.url) for topic in BATCHES] for _ in range(pairs)]
        small, large = map(statistics.median, zip(*runs))
        ratio = statistics.median(second / first for first, second in runs)
        self.relay.kinds.clear()
        self.restore('small', self.relay.url)
        print('requests of one restore, with its reads:', json.dumps(collections.Counter(self.relay.kinds)))
        return results + [report('restore', '%.2f s' % small, small <= 10, 'at most 10 s'),
                          report('ten times the bytes', '%.2f s, ratio %.2f' % (large, ratio), ratio <= 1.2, 'at most 1.20')]


def main():
    if '--help' in sys.argv or len(sys.argv) > 6:
        sys.exit(__doc__)
    build, pairs, *sizes = sys.argv[1:] + [str(BUILD), 3, 100, 10000, 3][len(sys.argv) - 1:]
    with s3_server.S3Server() as s3:
        print('%s partitions, %s segments and %s nodes on %s, %d cores' % (*sizes, s3.kind, len(os.sched_getaffinity(0))), flush=True)
        sys.exit(0 if all(Benchmark(build, s3, *map(int, sizes)).run(int(pairs))) else 1)


if __name__ == '__main__':
    main()
