"""Measures Sarama's and aiokafka's default producers, beside an earlier build (the baseline) and Apache Kafka.

A load program takes BOOTSTRAP TOPIC RECORD_BYTES. For each line "SECONDS MAX_IN_FLIGHT MAX_RECORDS" of its input it
sends records for one round, and then prints {"seconds": ..., "latencies_ms": [...]} with the latency of each record.
"""

import functools
import json
import statistics
import subprocess
import types

from tests.bench.broker_helpers import wait_for
from tests.bench.cloud import runner
from tests.bench.cloud.hardware import ProxyLinks
from tests.bench.cloud.results import Figure, Row
from tests.bench.cloud.testbed import Testbed
from tests.default_clients.clients import PROGRAMS, PYTHON_PACKAGES
from tests.support import downloads, resources

CLIENTS = ('Sarama', 'aiokafka')
RECORD_BYTES = 1000
MAX_RECORDS = 200_000  # In a round. The disk would otherwise limit a fast client.
# The records that the application has sent and not seen acknowledged. The second number only bounds its memory.
ONE_AT_A_TIME, FULL_SPEED = 1, 20_000
CPU_TARGET = 1.1


class Producer:
    """A load for Testbed.run(), with a topic of one partition. A round sends `max_in_flight` records at a time."""

    def __init__(self, bed, client):
        if client == 'Sarama':
            command = downloads.go_command('sarama_load', PROGRAMS / 'go')
        else:
            command = downloads.python_command(PROGRAMS / 'aiokafka_load.py', requirements=PYTHON_PACKAGES)
        self.bed, self.topic, self.records, self.max_in_flight = bed, bed.create_topic(1), 0, ONE_AT_A_TIME
        command = [*command, bed.nodes[0].address, self.topic.name, str(RECORD_BYTES)]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1)
        resources.register(self)

    def send(self, seconds):
        print(seconds, self.max_in_flight, MAX_RECORDS, file=self.process.stdin)

    def result(self):
        line = self.process.stdout.readline()
        assert line, f'the producer exited with status {self.process.wait()}'
        result = types.SimpleNamespace(**json.loads(line))
        result.requests = len(result.latencies_ms)
        self.records += result.requests
        # A leader that answers acks=1 early leaves work to its followers, whose CPU time belongs to this round.
        wait_for('the followers', lambda: self.bed.end_offsets(self.topic)[0] >= self.records)
        return result

    def close(self):
        with self.process:
            self.process.kill()


def run_round(bed, producer, max_in_flight, seconds):
    producer.max_in_flight = max_in_flight
    return bed.run(seconds, producer)


def measure_producer(bed, producer):
    run_round(bed, producer, FULL_SPEED, 0.1)
    single = run_round(bed, producer, ONE_AT_A_TIME, 1)
    bulk = run_round(bed, producer, FULL_SPEED, 1)
    megabytes = bulk.requests * RECORD_BYTES / 1e6
    return {
        'latency': statistics.median(single.latencies_ms),
        'throughput': megabytes / bulk.seconds,
        'cpu per record': 1e6 * single.total_cpu_s / single.requests,
        'cpu per GB': 1000 * bulk.total_cpu_s / megabytes,
    }


def start_testbed(system, links):
    bed = Testbed(system, 3, links=links)
    producers = {client: Producer(bed, client) for client in CLIENTS}
    for producer in producers.values():
        run_round(bed, producer, ONE_AT_A_TIME, 0.2)
    bed.warm_up_jvm(*producers.values())
    return bed, producers


def measure_at(round_trips_ms, system, runs):
    """A round trip of 0 ms means plain loopback, without the proxies."""
    bed, producers = start_testbed(system, ProxyLinks if any(round_trips_ms) else None)
    for _ in range(runs):
        sample = {}
        for round_trip_ms in round_trips_ms:
            if round_trip_ms:
                bed.links.set_round_trip(round_trip_ms)
            for client, producer in producers.items():
                figures = measure_producer(bed, producer)
                sample |= {f'{client} {name} at {round_trip_ms} ms': value for name, value in figures.items()}
        yield sample


def make_row(*round_trips_ms):
    figures = {}
    for ms in round_trips_ms:
        for client in CLIENTS:
            title = f'{client}, {ms} ms apart' if ms else f'{client}, loopback'
            single, bulk = title + ': one record at a time', title + ': full speed'
            figures[f'{client} latency at {ms} ms'] = Figure(single, 'p50 ms')
            figures[f'{client} throughput at {ms} ms'] = Figure(bulk, 'MB/s', more_is_better=True)
            if not ms:  # At a distance the brokers mostly wait, so their idle CPU time would dominate.
                figures[f'{client} cpu per record at 0 ms'] = Figure(single, 'CPU µs per record', CPU_TARGET)
                figures[f'{client} cpu per GB at 0 ms'] = Figure(bulk, 'CPU s/GB', CPU_TARGET)
    return Row(functools.partial(measure_at, round_trips_ms), figures)


ROWS = {'loopback': make_row(0), 'distance': make_row(2, 30)}

if __name__ == '__main__':
    parser = runner.make_parser('default_clients', __doc__, ROWS, baseline='24054ce20', warm_up_s=20)
    parser.set_defaults(systems=['baseline', 'barnabas', 'kafka'], pairs=5)
    runner.main(parser, ROWS)
