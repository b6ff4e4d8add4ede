"""Runs an older barnabasd and this build alternately on one data directory.

Each appends, compacts and deletes records, and then stops cleanly or is killed. The other must serve all of that, and must not
take checksums or commit points that have become outdated for damage.
"""
import pytest

from tests.interop.test_data_dir_compatibility import COMMON, COMPACT, PLAIN, Workload, numbers, wait_for_compaction
from tests.support.admin_requests import create
from tests.support.cluster import Cluster
from tests.support.software import THIS_BUILD, older_release

pytestmark = [pytest.mark.long, pytest.mark.upgrade]


def test_alternating_releases():
    releases = [THIS_BUILD, older_release()]
    servers = Cluster(1, *COMMON, 'log.scrubber.backoff.ms=100', 'log.retention.check.interval.ms=200',
                      'log.scrubber.io.max.bytes.per.second=100000000').start()
    broker = servers.brokers[0]
    for topic, configs in ('plain', PLAIN), ('compact', COMPACT), ('short', PLAIN + [('retention.bytes', '1')]):
        assert create(broker, topic, configs=configs) == 0
    workload = Workload(broker)
    for turn, killed in enumerate((False, False, False, True, True, False, True, True), 1):
        broker.kcat('-P', '-t', 'short', data=numbers(0, 3000))
        workload.write(2000, 20000)
        wait_for_compaction(broker, 2000000)
        for _ in range(3):
            workload.write(1, 1)  # Small writes go through the journal.
        servers.command('cluster', 'check')
        assert not any(word in broker.log() for word in ('corrupt', 'damaged', 'are missing')), broker.log()
        if killed:
            broker.kill9()
        else:
            assert broker.stop() == 0, broker.log()
        broker.software = releases[turn % 2]
        broker.start()
        workload.read()
        print('%s serves all records after %s' % (broker.software.program, 'a crash' if killed else 'a clean stop'), flush=True)
    servers.command('cluster', 'check')
    assert broker.stop() == 0, broker.log()
