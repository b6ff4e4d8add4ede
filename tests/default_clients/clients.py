"""Runs a producer and a group consumer of a client library, restarts them if they exit, and records what they report.

A program in programs/ takes `produce` or `consume`, the brokers and a topic, whose name is also the group id. It sets
nothing else, and ends when its input closes. A producer writes each line of its input as the value of a record.
The programs print these lines, and any other line is a log message:

    acknowledged VALUE
    failed VALUE REASON
    received VALUE PARTITION OFFSET
    error REASON                      the library gave the consumer's application an error

By default, Sarama and aiokafka use acks=1, kafka-go uses acks=0, and the others use acks=all. Only Java, franz-go and
kafka-python are idempotent. A new group starts at the beginning with franz-go and kafka-go, and otherwise at the end.
Sarama also gets Producer.Return.Successes, without which an application sees no acknowledgement.
"""

import collections
import contextlib
import datetime
import itertools
import os
import subprocess
import threading
import time

from tests.default_clients.judge import Observation
from tests.support import downloads, java, resources
from tests.support.programs import ROOT

PROGRAMS = ROOT / 'tests/default_clients/programs'
PYTHON_PACKAGES = ('aiokafka==0.15.0', 'confluent-kafka==2.17.0', 'kafka-python==3.0.13')
LIBRARIES = ('java', 'librdkafka', 'sarama', 'franz-go', 'kafka-go', 'kafkajs', 'aiokafka', 'kafka-python')
USES_ACKS_ZERO = {'kafka-go'}
MARKER = 'marker-'  # The values that begin so show how far a consumer has read, and are not counted.
RECORDS_PER_BURST = 5
STOP_TIMEOUT_S = 30
# A producer works if this many records in a row were acknowledged. They are enough to reach every partition.
PROBE_RECORDS = 30


def command_of(library):
    """Installs the library. Call this before a Network is created, which cannot reach a package registry."""
    match library:
        case 'java':
            return java.java('Client', class_path=[java.compiled(PROGRAMS)], log_level='warn')
        case 'kafkajs':
            return downloads.node_command('client.js', PROGRAMS / 'node')
        case 'sarama' | 'franz-go' | 'kafka-go':
            return [*downloads.go_command('client', PROGRAMS / 'go'), library]
        case _:
            return downloads.python_command(PROGRAMS / 'client.py', library, requirements=PYTHON_PACKAGES)


class Program:
    """A process whose output goes to a log, and word by word to `on_line`, which runs in another thread."""

    def __init__(self, command, log_path, on_line):
        self.command, self.log_path, self.on_line = command, log_path, on_line
        self.log_path.write_text('')
        self.start()
        resources.register(self)

    def start(self):
        self.has_reported_error = False
        with open(self.log_path, 'a') as log:
            self.process = subprocess.Popen(self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log)
        os.set_blocking(self.process.stdin.fileno(), False)
        self.reader = threading.Thread(target=self.read_output)
        self.reader.start()

    def read_output(self):
        with self.process.stdout as output, open(self.log_path, 'a', buffering=1) as log:
            for line in map(bytes.decode, output):
                log.write(f'{datetime.datetime.now():%T.%f} {line}')
                self.has_reported_error |= line.startswith(('failed ', 'error '))
                self.on_line(line.split())
            log.write(f'{datetime.datetime.now():%T.%f} the program has exited\n')

    def stop(self, timeout_s=STOP_TIMEOUT_S):
        self.process.stdin.close()
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(timeout_s)
        self.process.kill()
        self.process.wait()
        self.reader.join()

    def close(self):
        self.stop(timeout_s=0)


class Client:
    """A producer and a consumer of `topic`. Their logs go to the folder `output`."""

    def __init__(self, library, command, bootstrap, topic, output):
        self.library, self.topic = library, topic
        self.lock = threading.Lock()  # Guards what the programs' threads report.
        self.control = threading.RLock()  # Held while a program is fed or restarted.
        self.values = map(str, itertools.count())
        self.observation, self.unanswered, self.acknowledged_in_a_row = Observation(), set(), 0
        self.last_markers = collections.defaultdict(int)  # The number of the last marker received, by partition.
        self.last_offsets = {}  # The offset of that marker.
        self.producer, self.consumer = (
            Program([*command, role, bootstrap, topic], output / f'{topic}.{role}.log', self.on_line)
            for role in ('produce', 'consume')
        )

    def on_line(self, words):
        with self.lock:
            match words:
                case 'acknowledged', value:
                    self.unanswered.remove(value)
                    self.observation.acknowledged.add(value)
                    self.acknowledged_in_a_row += 1
                case 'failed', value, *_:
                    self.unanswered.remove(value)
                    self.observation.failed += 1
                    self.acknowledged_in_a_row = 0
                case 'received', value, partition, offset if value.startswith(MARKER):
                    self.last_offsets[int(partition)] = int(offset)
                    self.last_markers[int(partition)] = int(value.removeprefix(MARKER))
                case 'received', value, _, _:
                    self.observation.received.add(value)

    def send(self, count):
        """A producer that has exited, or has not read its input for minutes, gets no records."""
        with self.control, self.lock, contextlib.suppress(BlockingIOError, BrokenPipeError):
            values = list(itertools.islice(self.values, count))
            os.write(self.producer.process.stdin.fileno(), ''.join(value + '\n' for value in values).encode())
            self.unanswered.update(values)

    def probe_producer(self):
        """Returns true if the producer is idle and works. An idle one that has failed of late gets more records."""
        with self.lock:
            is_idle, works = not self.unanswered, self.acknowledged_in_a_row >= PROBE_RECORDS
        if is_idle and not works:
            self.send(PROBE_RECORDS)
        return is_idle and works

    def restart(self, program, is_stalled=False):
        with self.control:
            program.stop()
            with self.lock:
                self.observation.restarts += 1
                self.observation.stalls += is_stalled
                if program is self.producer:
                    self.observation.failed += len(self.unanswered)
                    self.unanswered, self.acknowledged_in_a_row = set(), 0
            program.start()

    def restart_exited_programs(self):
        for program in self.producer, self.consumer:
            with self.control:
                if program.process.poll() is not None:
                    self.restart(program)

    def take_observation(self):
        """Returns what has happened since the last call."""
        with self.lock:
            observation, self.observation = self.observation, Observation()
        self.producer.has_reported_error = self.consumer.has_reported_error = False
        return observation


class Traffic:
    """A thread that feeds the producers while `is_on` is true, and restarts programs as a service manager would."""

    def __init__(self, clients, records_per_s):
        self.clients, self.pause_s = clients, RECORDS_PER_BURST / records_per_s / len(clients)
        self.is_on = self.is_closed = False
        self.thread = threading.Thread(target=self.run)
        self.thread.start()
        resources.register(self)

    def run(self):
        for client in itertools.cycle(self.clients):
            if self.is_closed:
                return
            if self.is_on:
                client.send(RECORDS_PER_BURST)
            client.restart_exited_programs()
            time.sleep(self.pause_s)

    def close(self):
        self.is_closed = True
        self.thread.join()
