"""Compares the broker CPU time that Barnabas and Apache Kafka spend per GB produced and fetched over TLS.

    python3 -m tests.bench.tls_cpu [PAIRS [MEGABYTES [CIPHER_SUITE]]]

kcat produces 1 KB records to one partition and reads them back from the page cache. Both brokers use the same cipher
suite and Kafka's default flush setting. They take turns, after three rounds that warm up the JVM. The figures are medians.
The defaults are 5 pairs of 300 MB and TLS_AES_256_GCM_SHA384. BARNABASD selects the binary. Use an idle machine.
"""
import statistics
import subprocess
import sys
import tempfile

from tests.bench import broker_helpers as helpers
from tests.bench.broker_helpers import BENCHMARK_KAFKA, wait_for
from tests.support import certificates
from tests.support.cluster import Cluster
from tests.support.kafka_client import Conn
from tests.support.software import THIS_BUILD

WARM_UP_ROUNDS = 3


def measure(broker, ca, topic, path, megabytes):
    """Returns the CPU seconds per GB for producing and for fetching."""
    usage = helpers.Usage(broker.process.pid)
    costs = []
    with Conn(broker.address, tls=ca.context()) as conn:
        assert conn.create_topic(topic, 1, 1) == 0
        wait_for('the topic', lambda: conn.leaders(topic))
        for args in (['-P', '-l', path], ['-C', '-c', str(megabytes * 1000), '-f', '', '-X', 'queued.min.messages=10000000',
                                          '-X', 'queued.max.messages.kbytes=1000000']):
            before = usage.now()[0]
            subprocess.run(['kcat', '-b', broker.address, '-t', topic] + ca.kcat_args() + args, check=True, timeout=600)
            costs.append((usage.now()[0] - before) * 1000 / megabytes)
        assert conn.delete_topic(topic) == 0
    return costs


def main(pairs=5, megabytes=300, cipher_suite='TLS_AES_256_GCM_SHA384'):
    ca = certificates.Authority()
    settings = ca.settings(ca.issue()) + [
        'listener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:PLAINTEXT', 'ssl.cipher.suites=' + cipher_suite,
        'log.flush.interval.messages=9223372036854775807', 'log.segment.delete.delay.ms=100', 'log.initial.task.delay.ms=0',
        'deleted.topic.retention.ms=0']
    clusters = [Cluster(1, *settings, software=kind).start() for kind in (BENCHMARK_KAFKA, THIS_BUILD)]
    rounds = []
    with tempfile.NamedTemporaryFile() as file:
        for _ in range(int(megabytes)):
            file.write((b'x' * 1000 + b'\n') * 1000)
        file.flush()
        for i in range(WARM_UP_ROUNDS + int(pairs)):
            rounds.append([measure(cluster.broker(1), ca, 't%d' % i, file.name, int(megabytes)) for cluster in clusters])
            print('round %d: Kafka %.2f and %.2f, Barnabas %.2f and %.2f' % (i + 1, *rounds[i][0], *rounds[i][1]), file=sys.stderr)
    print('workload  Kafka s/GB  Barnabas s/GB  Barnabas/Kafka')
    for i, name in enumerate(('produce', 'fetch')):
        rows = [(theirs[i], ours[i], ours[i] / theirs[i]) for theirs, ours in rounds[WARM_UP_ROUNDS:]]
        print('%-8s  %10.2f  %13.2f  %14.2f' % (name, *map(statistics.median, zip(*rows))))
    for cluster in clusters:
        cluster.close()


if __name__ == '__main__':
    if len(sys.argv) > 4:
        sys.exit(__doc__)
    main(*sys.argv[1:])
