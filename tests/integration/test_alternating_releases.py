#!/usr/bin/env python3
"""Runs an older barnabasd and this build alternately on one data directory. It is not part of CI.

    tests/integration/previous_release.py COMMIT|PROGRAM [BUILD]

Each appends, compacts and deletes records, and then stops cleanly or is killed. The other must serve all of that, and must not
take checksums or commit points that have become outdated for damage.
"""
import os
import sys

import tests.support.cluster
from tests.integration.rolling_upgrade import ROOT, build_commit
from tests.interop.data_dir_compatibility import COMMON, COMPACT, PLAIN, Workload, create, numbers, wait_for_compaction
from tests.support.cluster import Cluster


def main(old, build=ROOT / 'build/release'):
    programs = [os.path.join(build, 'broker/barnabasd'), os.path.abspath(old if os.path.isfile(old) else build_commit(old))]
    tests.support.cluster.BARNABASD, tests.support.cluster.BARNABAS = programs[0], os.path.join(build, 'console/barnabas')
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
        tests.support.cluster.BARNABASD = programs[turn % 2]
        broker.start()
        workload.read()
        print('%s serves all records after %s' % (programs[turn % 2], 'a crash' if killed else 'a clean stop'), flush=True)
    servers.command('cluster', 'check')
    assert broker.stop() == 0, broker.log()


if __name__ == '__main__':
    if len(sys.argv) not in (2, 3) or sys.argv[1].startswith('-'):
        sys.exit(__doc__)
    main(*sys.argv[1:])
