"""The console's commands beside the tools that a script would use instead, on one Barnabas node."""

import functools
import itertools
import json
import os
import random
import resource
import shlex
import subprocess
import time
from pathlib import Path

from tests.bench.cloud.hardware import Program
from tests.bench.cloud.runner import NO_SYNC
from tests.bench.features.contest import Contest
from tests.support import downloads, resources
from tests.support.cluster import Cluster, free_ports
from tests.support.programs import BARNABAS, need
from tests.support.schema_registry_fixture import Registry

PEER_PACKAGES = (downloads.PYTHON_CLIENTS[0], 'fastavro==1.17.0')
ORDER_FIELDS = {
    'id': 'long',
    'user': 'long',
    'page': 'string',
    'total': 'double',
    'lat': 'double',
    'lon': 'double',
    'paid': 'boolean',
    'tags': {'type': 'array', 'items': 'string'},
}
ORDER_SCHEMA = json.dumps(
    {'type': 'record', 'name': 'Order', 'fields': [{'name': name, 'type': kind} for name, kind in ORDER_FIELDS.items()]}
)


class Shell:
    """Runs commands in the cluster's folder. In them, `barnabas` and `kcat` use `address`, which is also $B."""

    def __init__(self, cluster, address):
        need('kcat', 'jq')
        self.folder = Path(cluster.root)
        self.environment = dict(os.environ, B=address, XDG_STATE_HOME=cluster.root, XDG_CONFIG_HOME=cluster.root)

    def seconds(self, command):
        """Returns the elapsed time."""
        functions = f'barnabas() {{ {shlex.quote(BARNABAS)} -b $B "$@"; }}; kcat() {{ command kcat -b $B "$@"; }}'
        began_s = time.monotonic()
        done = subprocess.run(
            ['bash', '-o', 'pipefail', '-c', f'{functions}; {{ {command}; }} >/dev/null'],
            cwd=self.folder,
            env=self.environment,
            stderr=subprocess.PIPE,
            text=True,
            check=False,
        )
        assert done.returncode == 0, f'{command}: {done.stderr}'
        return time.monotonic() - began_s

    def cpu_us_each(self, count, command):
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        self.seconds(command)
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        return (after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime) * 1e6 / count

    def write_orders(self, count):
        """Writes the file `orders`, with about 180 bytes of JSON on each line."""
        rng = random.Random(1)
        with (self.folder / 'orders').open('w') as file:
            for number in range(count):
                who = number, rng.randrange(10**6), f'/shop/item/{rng.randrange(10**4)}', rng.randrange(10**5) / 100
                values = *who, rng.uniform(-90, 90), rng.uniform(-180, 180), True, ['new', 'mobile']
                print(json.dumps(dict(zip(ORDER_FIELDS, values, strict=True))), file=file)


def records(_has_kafka):
    count = 200_000
    cluster = Cluster(1, NO_SYNC).start()
    shell, registry = Shell(cluster, cluster.bootstrap), resources.register(Registry())
    registry.add('orders-value', ORDER_SCHEMA)
    shell.write_orders(count)
    shell.seconds('for name in lines other avro; do barnabas topic create $name --partitions 6; done')
    shell.seconds('barnabas topic produce lines <orders && barnabas topic consume lines --format json >export')
    python = shlex.join(
        downloads.python_command(Path(__file__).with_name('python_peer.py'), requirements=PEER_PACKAGES)
    )
    for title, ours, peer, theirs in (
        ('Produce lines', 'topic produce other <orders', 'kcat', 'kcat -P -t other <orders'),
        ('Restore an export', 'topic produce other <export', 'Python', f'{python} $B other <export'),
        (
            'Produce JSON as Avro',
            f'--schema-registry {registry.url} topic produce avro --value-schema 1 <orders',
            'Python',
            f'{python} $B avro {shlex.quote(ORDER_SCHEMA)} <orders',
        ),
        (
            'Filter with jq',
            "topic consume lines --jq 'select(.value.user == 7)'",
            'kcat and jq',
            "kcat -Ceq -t lines | jq 'select(.user == 7)'",
        ),
    ):
        measure = functools.partial(shell.cpu_us_each, count)
        yield Contest(
            f'{title}, 180 B each',
            'CPU µs per record',
            functools.partial(measure, f'barnabas {ours}'),
            peer,
            functools.partial(measure, theirs),
        )


def distance(_has_kafka):
    count, round_trip_ms = 55_000, 30
    cluster = Cluster(1, NO_SYNC)
    node, (port, proxy_port) = cluster.broker(1), free_ports(2)
    node.settings += [
        f'listeners=PLAINTEXT://{node.address},FAR://127.0.0.1:{port},CONTROLLER://{node.controller_address}',
        f'advertised.listeners=PLAINTEXT://{node.address},FAR://127.0.0.1:{proxy_port}',
        'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,FAR:PLAINTEXT,CONTROLLER:PLAINTEXT',
    ]
    cluster.start()
    Program('bench_delay_proxy', proxy_port, port).call(round_trip_ms / 2)
    shell = Shell(cluster, f'127.0.0.1:{proxy_port}')
    shell.write_orders(count)
    shell.seconds('for name in lines other; do barnabas topic create $name --partitions 1; done')
    shell.seconds('barnabas topic produce lines <orders')
    read = f'kcat -Cq -c {count} -t lines'
    for title, ours, theirs in (
        ('Produce 10 MB from a pipe', 'cat orders | barnabas topic produce other', 'cat orders | kcat -P -t other'),
        ('Consume 10 MB', 'barnabas topic consume lines', read),
        ('Copy 10 MB', 'barnabas topic copy lines other', f'{read} | kcat -P -t other'),
    ):
        timed = functools.partial(functools.partial, shell.seconds)
        yield Contest(f'{title}, {round_trip_ms} ms away', 's', timed(ours), 'kcat', timed(theirs))


def changes(_has_kafka):
    cluster = Cluster(3).start()
    shell = Shell(cluster, cluster.bootstrap)

    def time_next(command, numbers):
        return shell.seconds(command.format(f'topic-{next(numbers)}'))

    for title, command in (
        ('Create a topic', 'barnabas topic create {0}'),
        ('Change its settings', 'barnabas topic alter {0} max.message.bytes=2000000'),
        ('Delete it', 'barnabas topic delete {0} --confirm {0}'),
    ):
        yield Contest(f'{title}, on three nodes', 's', functools.partial(time_next, command, itertools.count()))


def large(_has_kafka):
    topics, partitions = 3000, 10
    cluster = Cluster(1, NO_SYNC).start()
    shell = Shell(cluster, cluster.bootstrap)
    with cluster.broker(1).connect() as connection:
        for names in itertools.batched((f'topic-{number}' for number in range(topics)), 100, strict=True):
            connection.create_topics(names, partitions, 1)
    shell.seconds('barnabas cluster check --wait --timeout 5m')
    yield Contest(
        f'Describe a topic among {topics * partitions:,} partitions',
        's',
        functools.partial(shell.seconds, 'barnabas topic describe topic-1'),
        'kcat, which shows no offsets or sizes',
        functools.partial(shell.seconds, 'kcat -L -t topic-1'),
    )


ROWS = {row.__name__: row for row in (records, distance, changes, large)}
