"""Compares `barnabas topic consume --key` with `kcat -C | grep` on one topic.

Usage: python3 -m tests.bench.console.search_topic [BUILD_DIR [MEGABYTES [PAIRS]]]    (defaults: build/release, 1000, 3)

The topic has six partitions of uncompressed 500-byte JSON records, and one record has the key. kcat runs both with its
defaults and tuned: printing only keys, without the pauses of its fetch queue. BARNABASD overrides the broker binary.

The target is half the time of kcat and grep.
"""
import os
import statistics
import subprocess
import sys
import time

from tests.bench import broker_helpers as helpers
from tests.support.kafka_client import Conn
from tests.support.programs import BUILD

KEY = 'order-needle'


def fill(address, megabytes):
    with Conn(address) as conn:
        assert conn.create_topic('orders', 6, 1) == 0
    megabyte = b''.join(b'order-%06d\t{"note":"%s"}\n' % (i, os.urandom(238).hex().encode()) for i in range(2000))
    with subprocess.Popen(['kcat', '-P', '-b', address, '-t', 'orders', '-K', '\t'], stdin=subprocess.PIPE) as kcat:
        for _ in range(megabytes):
            kcat.stdin.write(megabyte)
        kcat.stdin.write(KEY.encode() + b'\t{}\n')
    assert kcat.returncode == 0


def measure(command):
    """Returns elapsed seconds, CPU seconds and peak resident megabytes."""
    start = time.monotonic()
    process = subprocess.Popen(command, shell=True, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
    output = process.stdout.read()
    _, status, usage = os.wait4(process.pid, 0)
    assert status == 0 and output.count(KEY) == 1, (command, status, output)
    return time.monotonic() - start, usage.ru_utime + usage.ru_stime, usage.ru_maxrss * 1024 / 1e6


def main(build=str(BUILD), megabytes='1000', pairs='3'):
    broker = os.environ.get('BARNABASD', build + '/broker/barnabasd')
    with helpers.broker(broker, 'log.flush.interval.messages=9223372036854775807') as (_, address, _):
        fill(address, int(megabytes))
        kcat = f'kcat -C -b {address} -t orders -e -q'
        commands = {
            'barnabas': f'{build}/console/barnabas -b {address} topic consume orders --key {KEY}',
            'kcat | grep': f'{kcat} -K : | grep -F {KEY}',
            'tuned kcat | grep': f"{kcat} -f '%k\\n' -X fetch.wait.max.ms=10 -X queued.min.messages=10000000 "
                                 f'-X queued.max.messages.kbytes=2000000 | grep -F {KEY}'}
        runs = [{name: measure(command) for name, command in commands.items()} for _ in range(int(pairs))]
    for name in commands:
        seconds, cpu, memory = zip(*(run[name] for run in runs))
        ratio = statistics.median(run['barnabas'][0] / run[name][0] for run in runs)
        print(f'{name:18} {statistics.median(seconds):6.2f} s  {statistics.median(cpu):6.2f} s CPU  {max(memory):5.0f} MB peak'
              + ('' if name == 'barnabas' else f'  barnabas takes {ratio:.2f} of this time'))


main(*sys.argv[1:])
