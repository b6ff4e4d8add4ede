"""The nodes' histories in `cluster describe --events`, the events view and `cluster check`."""
import csv
import json
import re
import subprocess
import time

import pytest

from tests.console.core.test_ui_with_faulty_cluster import Mock, command
from tests.support.cluster import KAFKA_TIMEOUTS, Cluster
from tests.support.programs import BARNABAS
from tests.support.tmux_driver import Terminal

SERIES_RECORDS_IN = 0


@pytest.fixture(autouse=True)
def own_state(tmp_path, monkeypatch):
    monkeypatch.setenv('XDG_STATE_HOME', str(tmp_path))


def run(cluster, line, status=None):
    done = subprocess.run([BARNABAS, '-b', cluster.bootstrap, '--timeout', '30', *line.split()], capture_output=True, text=True, timeout=120)
    done.text = ' '.join((done.stdout + done.stderr).split())
    assert status in (None, done.returncode), done.text
    return done


def events(cluster, options=''):
    return json.loads(run(cluster, 'cluster describe --events --format json ' + options).stdout or '[]')


def wait_event(cluster, kind, text=''):
    return cluster.until('the event ' + kind, lambda: [e for e in events(cluster) if e.get('kind') == kind and text in e['description']])


def start_cluster(clock_offsets_s=(), **options):
    """Nodes 2 and 3 are brokers, and node 1 is a dedicated controller."""
    cluster = Cluster(3, *KAFKA_TIMEOUTS, controllers=1, **options)
    controller = cluster.broker(1)
    controller.settings += ['process.roles=controller', 'listeners=CONTROLLER://' + controller.controller_address]
    cluster.bootstrap = ','.join(node.address for node in cluster.brokers[1:])
    for node, seconds in zip(cluster.brokers, clock_offsets_s):
        node.clock.set_offset(seconds)
    cluster.start()
    cluster.command('topic', 'create', 'clicks', '1', '2', 'unclean.leader.election.enable=true', 'min.insync.replicas=1')
    cluster.wait_in_sync('clicks', 1, replicas=2)
    return cluster


def crash(cluster, node):
    cluster.broker(node).kill9()
    cluster.wait_in_sync('clicks', 1, replicas=1)
    cluster.broker(node).start()
    cluster.wait_in_sync('clicks', 1, replicas=2)


def lose_records(cluster):
    cluster.kcat('-P', '-t', 'clicks', data=b'kept\n' * 100)
    cluster.broker(3).stop()
    cluster.broker(2).kcat('-P', '-t', 'clicks', data=b'gone\n' * 500)
    cluster.broker(2).kill9()
    cluster.broker(3).start()
    wait_event(cluster, 'unclean_election')
    cluster.broker(3).kcat('-P', '-t', 'clicks', data=b'new\n')
    cluster.broker(2).start()
    cluster.wait_in_sync('clicks', 1, replicas=2)


@pytest.mark.slow
def test_a_loss_is_reported_until_it_is_acknowledged():
    cluster = start_cluster()
    assert 'Nothing to do' in run(cluster, 'cluster acknowledge-losses', 0).text
    lose_records(cluster)
    loss = r'500 records of clicks-0.*set aside in ' + re.escape(cluster.broker(2).data)
    assert re.search(loss, run(cluster, 'cluster acknowledge-losses --dry-run', 0).text)
    assert re.search(loss + '.*acknowledge-losses', run(cluster, 'cluster check --sample 0', 2).text)
    run(cluster, 'cluster acknowledge-losses', 0)
    assert 'loss of records' not in run(cluster, 'cluster describe --sample 0').text
    assert 'reports a loss only once' in run(cluster, 'change undo last').text

    [election] = wait_event(cluster, 'unclean_election')
    assert election['incident'].startswith('500 records lost; 1 unclean election; broker 2 crashed')
    rows = list(csv.DictReader(run(cluster, 'cluster describe --events --broker 1 --from 12h --format csv', 0).stdout.splitlines()))
    assert {row['node'] for row in rows} == {'1'} and 'node_started' in {row['kind'] for row in rows}
    assert 'is complete only since' in rows[0]['not_checked']
    assert events(cluster, '--to 1h') == events(cluster, '--topic other') == events(cluster, '--group clicks') == []
    run(cluster, 'cluster describe --events --from someday', 2)

    cluster.broker(1).kill9()
    cluster.broker(3).kill9()
    partial = loss + '.*the history is missing from nodes 3, 1'
    cluster.until(partial, lambda: re.search(partial, run(cluster, 'cluster describe --events --timeout 4', 3).text))


@pytest.mark.needs('tmux', 'kcat')
def test_the_chart_has_traffic_from_before_the_console():
    cluster = Cluster(1)
    cluster.start()
    cluster.command('topic', 'create', 'clicks', '1', '1')
    cluster.kcat('-P', '-t', 'clicks', data=b'x\n' * 8000)
    conn = cluster.broker(1).connect()

    def has_traffic_ended():
        series = conn.call('DescribeHistory', 0, IncludeSeries=True)['Series']
        rates = min((s for s in series if s['Kind'] == SERIES_RECORDS_IN), key=lambda s: s['IntervalMs'])['Values']
        return any(rate > 0 for rate in rates) and rates[0] == 0
    cluster.until('an interval without records', has_traffic_ended)
    Terminal('%s -b %s' % (BARNABAS, cluster.bootstrap), columns=80, rows=24).expect(r'Records/s  0  peak \d')


def test_a_cluster_without_histories(tmp_path):
    with Mock() as mock:
        done = command(mock, str(tmp_path), 'cluster', 'describe', '--events')
    assert done.returncode == 0 and 'Apache Kafka keeps none' in done.stderr


@pytest.mark.long
def test_an_open_console_with_a_wrong_clock_and_a_redacted_recording(tmp_path):
    cluster = start_cluster((7200, 3600, 3600), own_clock=True)
    for i in range(20):
        cluster.command('topic', 'create', 'secret%02d' % i, '1', '2')
    terminal = Terminal('XDG_STATE_HOME=%s %s -b %s --redact' % (tmp_path, BARNABAS, cluster.bootstrap), columns=80, rows=24)
    terminal.expect('Recent events')
    began_ms = time.time() * 1000
    crash(cluster, 2)
    terminal.keys('3', 'G')
    terminal.expect('^secret19')
    terminal.keys('E')
    terminal.expect('events of secret19')
    terminal.expect('node 2 is 60m ahead')
    terminal.expect('broker 2 +crashed; .* in sync again')
    assert 'secret18' not in terminal.screen()
    for i in range(20):  # One event has all the topics, and names only eight.
        assert 'isr_shrank' in {e['kind'] for e in events(cluster, '--topic secret%02d' % i)}
    terminal.quit()
    recorded = events(cluster, '--replay last')
    assert not re.search(r'secret|clicks|User:|127\.0', json.dumps(recorded))
    [fenced] = [e for e in recorded if 'fenced' in re.split('[ _]', e['description'])]
    assert began_ms - 1000 < fenced['at_ms'] < time.time() * 1000 and 'crashed' in fenced['incident']
    assert max(e['at_ms'] for e in recorded) < time.time() * 1000
    assert not [e for e in recorded if e['description'].startswith(('ISR ', 'leader '))]

    for node in cluster.brokers[1:]:
        node.kill9()
    cluster.bootstrap = cluster.broker(1).controller_address
    wait_event(cluster, 'broker_fenced')


@pytest.mark.long
@pytest.mark.root
def test_five_past_incidents_are_explained_on_screen():
    cluster = start_cluster(disk_bytes=512 << 20)
    crash(cluster, 2)
    wait_event(cluster, 'in_sync')
    time.sleep(1)  # A crash is dated by the node's last write.
    cluster.broker(1).kill9()
    for node in 2, 3:
        wait_event(cluster, 'quorum_lost', 'node %d' % node)
    cluster.broker(1).start()
    cluster.command('topic', 'alter', 'clicks', 'retention.ms=3600000', '--confirm', 'clicks')
    lose_records(cluster)
    cluster.broker(3).disk.fill()
    wait_event(cluster, 'log_error', 'is full')
    cluster.broker(3).disk.free()
    cluster.wait_in_sync('clicks', 1, replicas=2)

    for row, explanation in [('broker 2  +crashed', 'node 2 crashed, was killed or lost power'),
                             ('quorum lost', 'controller 1: crashed; quorum lost; recovered at'),
                             ('clicks +changed', r'retention.ms=3600000 \(was .*User:ANONYMOUS at'),
                             ('500 records lost', '500 records of clicks-0.*set aside in'),
                             ('broker 3 +log directory', 'is full: producers get KAFKA_STORAGE_ERROR')]:
        terminal = cluster.terminal(columns=80, rows=24)
        terminal.expect('loss of records')
        terminal.keys('7')
        terminal.expect(r'^time .*event')
        rows = re.findall(r'^(?:\d\d-\d\d )?\d\d:\d\d:\d\d  .*', terminal.screen(), re.M)
        index = max(i for i, text in enumerate(rows) if re.search(row, text))
        assert index < 8
        for _ in range(index):
            terminal.keys('j')
        cluster.until(explanation, lambda: re.search(explanation, ' '.join(terminal.screen().split())))
        terminal.keys('Enter')
        terminal.expect('barnabas incident')
        terminal.close()


@pytest.mark.long
@pytest.mark.root
def test_a_blocked_port_names_both_nodes():
    cluster = start_cluster(own_hosts=True)
    cluster.network.drop_outgoing(2, 'dport', cluster.broker(3).address.rpartition(':')[2])
    failure = wait_event(cluster, 'link_failed', cluster.broker(3).address)[0]
    assert failure['description'].endswith('(reported by node 2)')
    assert failure['incident_object'] == 'broker 3' and re.match('unreachable;.* not recovered yet', failure['incident'])


@pytest.mark.slow
def test_a_bulk_move_and_a_shutdown_are_one_row_each():
    cluster = Cluster(3, *KAFKA_TIMEOUTS, 'auto.leader.rebalance.enable=false', controllers=1).start()
    for topic in 'abc':
        cluster.command('topic', 'create', topic, '30', '3')
        cluster.wait_in_sync(topic, 30)

    def rows():
        moves = [e for e in events(cluster) if re.search('as the leader|reassigned|maintenance|shutdown', e['description'])]
        return {e['incident_ms']: e['incident'] for e in sorted(moves, key=lambda e: e['at_ms'])}.values()

    def expect_rows(*patterns):
        cluster.until('the rows %s' % (patterns,), lambda: re.fullmatch('\n'.join(patterns), '\n'.join(rows())))

    away, back = '30 leaders moved off broker 2, by ANONYMOUS', '30 leaders moved to broker 2, by ANONYMOUS'
    cluster.command('broker', 'evacuate', '2')
    cluster.command('broker', 'return-leaders', '2')
    expect_rows(away, back)
    cluster.broker(2).stop()
    cluster.broker(2).start()
    for topic in 'abc':
        cluster.wait_in_sync(topic, 30)
    with cluster.broker(1).connect() as conn:
        conn.call('ElectLeaders', 2, ElectionType=0, TopicPartitions=None, TimeoutMs=30000)
    expect_rows(away, back, 'stopped; 30 leaders moved; in sync again at .*', back)
