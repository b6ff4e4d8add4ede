"""Follows common/docs/kubernetes.md under traffic. cluster.sh has started Kubernetes."""
import concurrent.futures
import contextlib
import json
import os
import re
import signal
import socket
import subprocess
import tempfile
import threading
import time
import types
from pathlib import Path

from tests.staged_faults.probes import CHANGE_METADATA, Clients
from tests.support import guide_steps
from tests.support.cluster import ANY_DISK_USAGE, wait_for
from tests.support.downloads import confluent_kafka as kafka
from tests.support.programs import ROOT

HOME = Path(tempfile.mkdtemp(dir=os.environ['WORK']))
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith('XDG_')} | {'HOME': str(HOME)}
ADDRESS = os.environ['ADDRESS']
PATIENCE_S = 600
PARTITIONS = 6
IN_TEST = {
    'image=IMAGE': 'image=localhost/barnabas:test,readyDelaySeconds=$DNS_CACHE_SECONDS,external.type=NodePort,resources.requests.memory=256Mi',
    '--kubernetes': '--kubernetes --config {0} --external {1}:30000,{1}:30001,{1}:30002'.format(ANY_DISK_USAGE, ADDRESS),
    'init prod-3': 'init --external %s:30003 prod-3' % ADDRESS,
    'create namespace kafka': 'create namespace kafka; kubectl label namespace kafka pod-security.kubernetes.io/enforce=restricted'}


def shell(script, status=0):
    done = subprocess.run(['bash', '-ec', script], cwd=HOME, env=ENVIRONMENT, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          timeout=PATIENCE_S)
    assert status in (None, done.returncode), '%s: status %d\n%s%s' % (script, done.returncode, done.stdout, done.stderr)
    return done.stdout + (done.stderr if status != 0 else '')


def follow(heading, *steps):
    for step in steps:
        script = guide_steps.block('kubernetes.md', heading, step)
        for example, replacement in IN_TEST.items():
            script = script.replace(example, replacement)
        shell(script)


def view(command):
    return json.loads(shell('barnabas %s --format json' % command))


def until(description, condition):
    wait_for(description, condition, PATIENCE_S, max_pause_s=5)


def pods():
    return json.loads(shell('kubectl -n kafka get pods -o json'))['items']


def pod_ids():
    return {pod['metadata']['uid'] for pod in pods()}


def is_ready(pod):
    return 'deletionTimestamp' not in pod['metadata'] and any(
        (condition['type'], condition['status']) == ('Ready', 'True') for condition in pod['status'].get('conditions', []))


def await_pods():
    until('three ready pods', lambda: sum(map(is_ready, pods())) == 3)


def await_log(arguments, text):
    until(text, lambda: text in shell('kubectl -n kafka logs ' + arguments, status=None))


def voter_directories():
    return {voter['node']: voter['directory_id'] for voter in view('quorum describe')['voters']}


def settings_of(name):
    return re.findall(r'(?m)^\w.*=.*', (HOME / name).read_text())


def apply_with_restarts():
    before = pod_ids()
    follow('Applying a change', 1, 2)
    assert not before & pod_ids()


class Applications(Clients):
    def _change_metadata(self):
        """The scenarios change the metadata. Each change of a broker's settings would also reload all its certificates."""


class Ledger:
    """An idempotent producer with the delivery timeout of the Java client. Each record must be stored exactly once, and in order."""

    def __init__(self):
        self.config = dict(setting.split('=', 1) for setting in (*settings_of('shop.kcat'), 'log_level=0'))
        self.errors, self.latencies_s, self.stopping = [], [], threading.Event()
        self.writer = concurrent.futures.ThreadPoolExecutor(1).submit(self.write)

    def on_delivery(self, error, record):
        self.latencies_s.append(record.latency() or 0)
        if error:
            self.errors.append(error)

    def on_error(self, error):
        if 'timed out' in error.str():  # This explains a slow write.
            print('        ', error.str())

    def write(self):
        producer, count = kafka.Producer(self.config | {'enable.idempotence': True, 'delivery.timeout.ms': 120000}, error_cb=self.on_error), 0
        while not self.stopping.wait(0.1):
            producer.produce('ledger', b'%d' % count, partition=count % PARTITIONS, on_delivery=self.on_delivery)
            producer.poll(0)
            count += 1
        producer.flush()
        return count

    def report(self):
        latencies_s, self.latencies_s = self.latencies_s, []
        assert latencies_s and not self.errors and not self.writer.done(), self.errors[:5]
        return '%d writes, none failed, the slowest took %.1f s' % (len(latencies_s), max(latencies_s))

    def stop_and_verify(self):
        """Reads as a client outside Kubernetes."""
        self.stopping.set()
        count = self.writer.result()
        assert not self.errors, self.errors[:5]
        stored = list(map(int, shell('kcat -F shop.kcat -b %s:30000 -C -e -q -t ledger' % ADDRESS).split()))
        assert sorted(stored, key=lambda n: n % PARTITIONS) == sorted(range(count), key=lambda n: n % PARTITIONS)


@contextlib.contextmanager
def forwarded_ports():
    def is_open(port):
        with socket.socket() as probe:
            return probe.connect_ex(('127.0.0.1', port)) == 0
    contexts = HOME / '.config/barnabas/console.ini'
    direct = contexts.read_text()
    with subprocess.Popen(['bash', '-c', guide_steps.block('kubernetes.md', 'Installing', 3) + 'wait'], process_group=0) as forwards:
        try:
            until('the forwarded ports', lambda: all(map(is_open, range(19090, 19093))))
            follow('Installing', 4)
            yield
        finally:
            os.killpg(forwards.pid, signal.SIGTERM)
    assert 'refused' in shell('barnabas cluster check --timeout 2', status=None), 'the console has not used the ports'
    contexts.write_text(direct)


def install():
    (HOME / 'conf').symlink_to(ROOT / 'conf')
    follow('Installing', 1, 2)
    with forwarded_ports():
        follow('Installing', 5)
    zones = [pod['spec']['nodeName'].replace('node', 'zone') for pod in pods()]
    assert [broker['rack'] for broker in view('broker list')] == zones and len(set(zones)) == 3
    assert shell('kubectl -n kafka exec prod-0 -- sh -c "id -u; grep -rlE \'PRIVATE KEY|^eyJ\' /etc/barnabas /mnt /run"').split() == [
        '1000', '/etc/barnabas/node.pem']
    for topic in 'ledger %d' % PARTITIONS, 'orders 3', 'payments 3', 'profiles 3 cleanup.policy=compact', 'idle 200':
        shell('barnabas topic create ' + topic)
    shell('barnabas user provision shop {write,read}={ledger,payments,profiles} group={billing,audit} transactional-id=checkout')


def rolling_update():
    shell('barnabas cluster init --config num.partitions=2 --out prod')
    assert 'different revisions' in shell('helm upgrade prod conf/helm/barnabas -n kafka -f prod/values.yaml --reuse-values', status=1)
    apply_with_restarts()


def deleted_pod():
    before = voter_directories()
    shell('kubectl -n kafka delete pod prod-1')
    await_pods()
    assert voter_directories() == before


def empty_volume():
    """A throttle keeps the new pod out of the ISRs, so it must not be ready, and no other pod may be evicted."""
    before = voter_directories()
    shell('barnabas topic create bulk 1 "leader.replication.throttled.replicas=*"; head -c 6M /dev/urandom | base64 | '
          'kcat -F prod/admin.kcat -P -t bulk')
    throttle = 'for id in 2 3; do barnabas broker alter $id leader.replication.throttled.rate=%d; done'
    shell(throttle % 1000)
    follow('Replacing a volume', 1)
    await_log('prod-0', 'waiting for 1 replica(s) to be in sync')
    assert not is_ready(pods()[0])
    eviction = json.dumps({'apiVersion': 'policy/v1', 'kind': 'Eviction', 'metadata': {'name': 'prod-1'}})
    assert 'disruption budget' in shell("kubectl create --raw /api/v1/namespaces/kafka/pods/prod-1/eviction -f - <<<'%s'" % eviction, status=1)
    shell(throttle % 10 ** 10)
    await_pods()
    assert [node for node, directory in voter_directories().items() if directory != before[node]] == [1]


def cold_start():
    shell('kubectl -n kafka delete pods --all')
    await_pods()


def fourth_node():
    before = pod_ids()
    follow('Adding a node', 1)
    follow('Applying a change', 1, 2)
    assert before < pod_ids()
    follow('Adding a node', 2)
    until('replicas on the new node', lambda: view('broker list')[3]['replicas'] > 0)


def retirement():
    follow('Retiring a node', 1, 2)
    apply_with_restarts()
    assert len(view('broker list')) == 3
    assert 'prod-3' not in shell('kubectl -n kafka get secret prod -o jsonpath={.data}; kubectl -n kafka get pods,pvc,services')


def rotation():
    rotate = 'barnabas cluster init --rotate nodes --out prod'
    for _ in range(3):
        shell(rotate)
        assert 'apply the Secret' in shell(rotate, status=1)
        apply_with_restarts()
    assert 'The rotation is complete' in shell(rotate)


def pause_pods():
    follow('Lost volumes', 1)
    for number in range(3):
        await_log('prod-%d -c prepare' % number, 'pausedPods')


def empty_volume_in_cold_start():
    """No other node can tell the pod that the cluster exists."""
    before = voter_directories()
    pause_pods()
    shell('helm upgrade prod conf/helm/barnabas -n kafka --reuse-values --set "pausedPods={prod-0,prod-1}"; '
          'kubectl -n kafka delete pvc/data-prod-2 pod/prod-2')
    # The message comes every 30 seconds, and by default a node gives up after 60.
    until('a long wait', lambda: shell('kubectl -n kafka logs prod-2', status=None).count('still no leader') >= 3)
    follow('Lost volumes', 3)
    await_pods()
    assert [node for node, directory in voter_directories().items() if directory != before[node]] == [3]


def lost_quorum():
    shell('kubectl -n kafka delete {pvc/data-,pod/}prod-{1,2}')
    await_log('prod-1', 'waiting for a leader')
    pause_pods()
    follow('Lost volumes', 2, 3)
    await_pods()
    assert len(voter_directories()) == 3


def run_scenario(scenario):
    print(time.strftime('%T'), scenario.__name__)
    scenario()
    shell('barnabas cluster check --wait --timeout 5m')
    assert not any(container['restartCount'] for pod in pods() for container in pod['status']['containerStatuses'])


def main():
    run_scenario(install)
    with contextlib.ExitStack() as stack:
        ledger = Ledger()
        stack.callback(ledger.stopping.set)
        clients = Applications(types.SimpleNamespace(broker_nodes=[types.SimpleNamespace(node_id=n) for n in (1, 2, 3)], bootstrap='',
                                                     client_settings=settings_of('shop.kcat')))
        stack.callback(clients.close)
        for scenario in rolling_update, deleted_pod, empty_volume, cold_start, fourth_node, retirement, rotation:
            run_scenario(scenario)
            ended = time.monotonic()
            until('every operation of the clients', lambda: clients.succeeded(ended) == set(clients.successes) - {CHANGE_METADATA})
            print('        ', ledger.report())
        ledger.stop_and_verify()
    # These stop the cluster for as long as the operator takes.
    for scenario in empty_volume_in_cold_start, lost_quorum:
        run_scenario(scenario)
        ledger.stop_and_verify()
    assert clients.acknowledged and not clients.missing_records()
    print('All checks have passed.')


if __name__ == '__main__':
    try:
        main()
    except Exception:
        print(shell('kubectl -n kafka get events --field-selector type=Warning | tail; kubectl -n kafka get pods -o wide; '
                    'kubectl -n kafka logs -l app.kubernetes.io/name --all-containers --prefix --ignore-errors --tail 25', status=None))
        raise
