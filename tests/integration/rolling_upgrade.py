#!/usr/bin/env python3
"""Upgrades a three-node cluster, one node at a time, from an older barnabasd to this build. It is not part of CI.

    tests/integration/rolling_upgrade.py COMMIT|PROGRAM [BUILD]

A commit is built in build/upgrade. BUILD (default build/release) must have been built with -DBARNABAS_TESTS=ON.

Two idempotent acks=all producers and a group of two consumers run throughout. After the upgrade, the test raises the
feature levels, commits a transaction and restarts every node again. Each record must be stored and consumed once.
"""
import os
import struct
import subprocess
import sys
import unittest
from pathlib import Path

import cluster_fixture
import test_rolling_restart
from kafka_client import Conn

ROOT = Path(__file__).resolve().parents[2]
# The levels of Apache Kafka 4.4.0, which the operations guide recommends.
FEATURES = {'metadata.version': 33, 'transaction.version': 2, 'group.version': 1}


def build_commit(name):
    commit = subprocess.run(['git', 'rev-parse', '-q', '--verify', name + '^{commit}'], cwd=ROOT, stdout=subprocess.PIPE, text=True)
    if commit.returncode != 0:
        sys.exit('%s is neither a program nor a commit of this repository' % name)
    source = ROOT / 'build/upgrade' / commit.stdout.strip()
    source.mkdir(parents=True, exist_ok=True)
    subprocess.run(['tar', '-x'], input=subprocess.check_output(['git', 'archive', source.name], cwd=ROOT), cwd=source, check=True)
    subprocess.run(['cmake', '--preset', 'release'], cwd=source, check=True)
    subprocess.run(['cmake', '--build', 'build/release', '--target', 'barnabasd'], cwd=source, check=True)
    return source / 'build/release/broker/barnabasd'


def compact(text):
    return bytes([len(text) + 1]) + text.encode()


def upgrade_feature(broker, name, level):
    """Sends UpdateFeatures v1, and returns true if it had no top-level error."""
    with Conn(broker.address) as conn:
        body = struct.pack('>xib', 30000, 2) + compact(name) + struct.pack('>hbx?x', level, 1, False)
        return conn.request(57, 1, body).take('bih')[2] == 0


def is_finalized(broker, name, level):
    """Searches an ApiVersions v3 response for the feature. Only a finalized feature has equal bounds."""
    with Conn(broker.address) as conn:
        response = conn.request(18, 3, b'\0' + compact('tests') + compact('1') + b'\0')
    return compact(name) + struct.pack('>hh', level, level) in response.data


class Upgrade(test_rolling_restart.Rolling):
    """setUp() starts the cluster and the clients, with the program in cluster_fixture.BARNABASD."""
    new_program = None

    def restart_each_node(self):
        for broker in self.servers.brokers:
            self.assertEqual(broker.stop(), 0, broker.log()[-3000:])
            self.wait_more()
            self.restart(broker)
            with Conn(broker.address) as conn:
                conn.elect_preferred()
            self.wait_more()
            print('node %d runs %s' % (broker.node_id, os.readlink('/proc/%d/exe' % broker.process.pid)), flush=True)

    def wait_finalized(self, name, level):
        self.servers.until('%s is %d' % (name, level), lambda: all(is_finalized(node, name, level) for node in self.servers.brokers))

    def test_upgrade(self):
        self.wait_more()
        cluster_fixture.BARNABASD = self.new_program
        self.restart_each_node()
        first = self.servers.broker(1)
        for name, level in FEATURES.items():
            outcome = 'was already' if is_finalized(first, name, level) else 'was raised to'
            self.servers.until('the controller upgrades ' + name, lambda: upgrade_feature(first, name, level))
            self.wait_finalized(name, level)
            print(name, outcome, level, flush=True)
            self.wait_more()
        self.servers.kcat('-P', '-t', 'transactional', '-m', '60', '-X', 'transactional.id=upgrade', data=b'committed\n')
        self.restart_each_node()
        for name, level in FEATURES.items():
            self.wait_finalized(name, level)
        self.assertEqual(self.servers.kcat('-C', '-e', '-q', '-t', 'transactional'), b'committed\n')
        consumed, stored, _ = self.verify()
        self.assertEqual(sorted(consumed), sorted(stored), 'each record must be consumed once')


def main(old, build=ROOT / 'build/release'):
    cluster_fixture.need('kcat')
    programs = [os.path.join(build, path) for path in ('broker/barnabasd', 'console/barnabas', 'tests/integration/history_producer')]
    for program in programs:
        if not os.path.isfile(program):
            sys.exit('%s is missing: build with -DBARNABAS_TESTS=ON' % program)
    Upgrade.new_program, cluster_fixture.BARNABAS, test_rolling_restart.HISTORY_PRODUCER = programs
    cluster_fixture.BARNABASD = os.path.abspath(old if os.path.isfile(old) else build_commit(old))
    unittest.main(argv=[sys.argv[0], 'Upgrade.test_upgrade'])


if __name__ == '__main__':
    if len(sys.argv) not in (2, 3) or sys.argv[1].startswith('-'):
        sys.exit(__doc__)
    main(*sys.argv[1:])
