"""Tests that `topic produce` keeps several requests in flight, and still stores each record once and in order."""

import contextlib
import json
import random
import select
import signal
import socket
import struct
import subprocess

import pytest

from tests.console import socks_proxy
from tests.console.records_fixture import RecordsTest
from tests.support.cluster import Cluster, wait_for

pytestmark = pytest.mark.slow
PRODUCE = 0
PADDING = b'x' * 2000


def read_frame(sock):
    size = sock.recv(4, socket.MSG_WAITALL)
    return size and size + sock.recv(int.from_bytes(size), socket.MSG_WAITALL)


def lines(count, keys=1):
    return b''.join(b'%d:%d %s\n' % (i % keys, i, PADDING) for i in range(count))


class FaultyProxy(socks_proxy.Proxy):
    """Delays responses until the client pauses. `fault` maps the number of a Produce request to what befalls it.

    After the first Produce response, it also delays them until `awaited` requests have been in flight at once.
    """

    def __init__(self, fault, awaited):
        self.fault, self.awaited, self.produces, self.most_in_flight = fault, awaited, 0, 0
        super().__init__({})

    def forward(self, client, broker):
        faults = {}  # For each Produce request in flight, by its correlation id.
        with contextlib.suppress(OSError):
            while True:
                readable = select.select([client, broker], [], [])[0]
                pause_s = 10 if self.produces > 1 and self.most_in_flight < self.awaited else 0.05
                is_request = client in readable or select.select([client], [], [], pause_s)[0]
                frame = read_frame(client if is_request else broker)
                if not frame or (not is_request and faults.pop(frame[4:8], None) == 'lost response'):
                    return
                if is_request and struct.unpack_from('>h', frame, 4)[0] == PRODUCE:
                    self.produces += 1
                    fault = faults[frame[8:12]] = self.fault(self.produces)
                    self.most_in_flight = max(self.most_in_flight, len(faults))
                    if fault == 'lost request':
                        return
                    if fault == 'wrong CRC':
                        frame = frame.replace(PADDING, PADDING.upper(), 1)
                (broker if is_request else client).sendall(frame)


class PipelinedProduce(RecordsTest):
    @classmethod
    def setUpClass(cls):
        cls.servers = Cluster(1).start()
        cls.addClassCleanup(cls.servers.close)

    def produce_through(self, fault, data, status=0, awaited=0):
        proxy = FaultyProxy(fault, awaited)
        self.addCleanup(proxy.close)
        options = '--socks5', proxy.address, '--key-separator', ':', '--partitioner', 'murmur2', '--format', 'json'
        return proxy, json.loads(self.produce(*options, data=data, status=status))

    def stored_numbers(self):
        """Returns the numbers of each key's records, in the order of the log."""
        numbers = {}
        for record in self.consume():
            numbers.setdefault(int(record['key']), []).append(int(record['value'].split()[0]))
        return numbers

    def test_up_to_five_in_flight(self):
        self.create()
        proxy, result = self.produce_through(lambda _: None, lines(5000), awaited=5)
        assert proxy.most_in_flight == 5
        assert (result['produced'], result['input_completed']) == (5000, 5000)
        assert self.stored_numbers() == {0: list(range(5000))}

    def test_first_batch_fails(self):
        """The broker does not know the producer yet, so it would accept the second batch in its place."""
        self.create()
        self.produce_through(lambda number: 'wrong CRC' if number == 1 else None, lines(2000))
        assert self.stored_numbers() == {0: list(range(2000))}

    def test_random_faults(self):
        for seed, (partitions, max_bytes) in enumerate([(1, 1048588), (3, 1048588), (2, 150000)]):
            with self.subTest(seed=seed):
                self.topic = f'random-faults-{seed}'
                self.create(partitions, configs=[('max.message.bytes', str(max_bytes))])
                faults = random.Random(seed).choices(
                    ['lost response', 'lost request', 'wrong CRC', None], [1, 1, 1, 12], k=30
                )
                _, result = self.produce_through(dict(enumerate(faults, 1)).get, lines(6000, keys=7))
                assert (result['produced'], result['unknown']) == (6000, 0)
                assert self.stored_numbers() == {key: list(range(key, 6000, 7)) for key in range(7)}

    def test_refused_record(self):
        """The batches behind the refused one are in flight, and must not be stored."""
        self.create()
        _, result = self.produce_through(
            lambda _: None, lines(1500) + b'0:' + b'y' * 1100000 + b'\n' + lines(3000), status=1
        )
        assert (result['produced'], result['unknown'], result['input_completed']) == (1500, 0, 1500)
        assert self.stored_numbers() == {0: list(range(1500))}

    def test_error_while_input_is_open(self):
        self.create(configs=[('max.message.bytes', '1000')])
        producer = self.start('produce')
        print('y' * 2000, file=producer.stdin, flush=True)
        wait_for('the command ends', lambda: producer.poll() is not None)
        assert producer.returncode == 1
        assert 'max.message.bytes' in producer.stderr.read()

    def test_interrupted_restore(self):
        """Ctrl+C also ends the writer of a pipe, which must not pass for the end of the export."""
        self.create()
        self.produce('original')
        export = self.barnabas('topic', 'consume', self.topic, '--format', 'json')
        producer = subprocess.Popen(
            [*self.command, 'topic', 'produce', self.topic],
            env=self.env,
            text=True,
            stdin=subprocess.PIPE,
            stderr=subprocess.PIPE,
        )
        with producer:
            print(export * 3, file=producer.stdin, flush=True)
            assert 'restored once it ends' in producer.stderr.readline()
            producer.send_signal(signal.SIGINT)
            assert 'interrupted' in producer.communicate(timeout=60)[1]
        assert producer.returncode != 0
        assert self.values() == ['original']
