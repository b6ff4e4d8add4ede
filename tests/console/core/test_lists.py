"""Filters, the options of the list commands and bulk changes, as common/docs/scripting.md describes them."""
import fcntl
import glob
import json
import os
import pty
import re
import struct
import subprocess
import termios
import time

import pytest

from tests.support.cluster import Cluster
from tests.support.programs import BARNABAS

DAY_MS = 86400000


@pytest.fixture(scope='module')
def node():
    cluster = Cluster(1, 'offsets.topic.replication.factor=1', 'offsets.topic.num.partitions=1',
                      'group.initial.rebalance.delay.ms=0').start()
    cluster.command('topic', 'create', 'old.v2', '2', '1', 'retention.ms=-1')
    cluster.command('topic', 'create', 'new.v2', '3', '1', 'retention.ms=%d' % DAY_MS)
    cluster.command('topic', 'create', 'v2.empty', '1', '1')
    now_ms = int(time.time() * 1000)
    for partition, days in (0, 40), (1, 90):
        cluster.command('topic', 'produce', 'old.v2', '-p', str(partition), '--input-format', 'json',
                        data=json.dumps(dict(value='x', timestamp_ms=now_ms - days * DAY_MS)) + '\n')
    cluster.broker(1).stop()  # Otherwise it remembers that those records have only just arrived.
    cluster.broker(1).start()
    cluster.kcat('-P', '-t', 'new.v2', data=b'a\nb\nc\n')
    cluster.kcat('-G', 'billing', '-X', 'auto.offset.reset=earliest', '-e', 'new.v2')
    return cluster


def start(node, *args, stdout=subprocess.PIPE):
    return subprocess.Popen([BARNABAS, '-b', node.bootstrap, '--timeout', '30', *args], stdout=stdout, stderr=subprocess.PIPE,
                            text=True, env=dict(os.environ, XDG_STATE_HOME=node.root, XDG_CONFIG_HOME=node.root))


def run(node, *args):
    process = start(node, *args)
    out, errors = process.communicate(timeout=120)
    return process.returncode, out, errors


def rows(node, *args):
    return json.loads(node.command(*args, '--format', 'json'))


def test_each_format_has_the_same_rows_and_columns(node):
    args = 'topic', 'list', '--filter', 'v2$', '--sort', 'partitions:asc', '--columns', 'topic,partitions,min_isr'
    assert node.command(*args).split() == 'topic partitions min ISR old.v2 2 1 new.v2 3 1'.split()
    assert node.command(*args, '--format', 'csv').split() == ['topic,partitions,min_insync_replicas', 'old.v2,2,1', 'new.v2,3,1']
    assert rows(node, *args)[0] == dict(topic='old.v2', partitions=2, min_insync_replicas=1)
    partitions = rows(node, 'partition', 'list', '--filter', 'old leader=1 isr=1 size>0', '--sort', 'part:desc')
    assert [(p['partition'], p['high_watermark']) for p in partitions] == [(1, 1), (0, 1)]


@pytest.mark.parametrize('command', ['topic list --watch', 'group describe --members billing', 'client list', 'change list --watch',
                                     'topic list --deleted', 'cluster list', 'cluster describe --events', 'subscription list'])
def test_a_mistake_is_shown_at_its_position(node, command):
    status, out, errors = run(node, *command.split(), '--sample', '0', '--format', 'json', '--filter', 'a sise>1')
    assert (status, out) == (2, '')
    assert 'no column is named "sise"' in errors and '\n  a sise>1\n    ^\n' in errors


def test_a_table_fits_the_terminal(node):
    reader, terminal = pty.openpty()
    fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack('4H', 24, 60, 0, 0))
    with open(reader) as screen, open(terminal, 'w') as out:
        assert 'columns fit the terminal' in start(node, 'topic', 'list', stdout=out).communicate(timeout=120)[1]
        lines = [screen.readline().rstrip() for _ in range(5)]
    assert max(map(len, lines)) <= 60 and lines[-1].startswith('__consumer_offsets ')


def test_with_kafka_apis_rates_need_a_sample_or_a_watch(node):
    args = 'topic', 'list', '--filter', 'old rec/s=0', '--columns', 'topic', '--format', 'csv', '--standard-apis'
    _, out, errors = run(node, *args, '--sample', '0')
    assert out == 'topic\n' and 'omits 1 row' in errors
    with start(node, *args, '--watch', '--interval', '0.5') as watch:
        try:
            assert any(watch.stdout.readline() == 'old.v2\n' for _ in range(100))
        finally:
            watch.kill()
    assert node.command(*args, '--sample', '5') == 'topic\nold.v2\n'


@pytest.mark.parametrize('apis', [[], ['--standard-apis']])
def test_topics_show_their_use(node, apis):
    new, old, empty = rows(node, 'topic', 'list', '--filter', 'v2', *apis)
    assert [(t['records'], t['readers'], t['retention_ms']) for t in (new, old)] == [(3, 1, DAY_MS), (2, 0, None)]
    assert (new['idle_ms'] // DAY_MS, old['idle_ms'] // DAY_MS) == (0, 40)
    assert empty['idle_ms'] is None if apis else 'idle_ms' in empty['lower_bounds']
    assert rows(node, 'topic', 'list', '--filter', 'idle>30d readers=0', '--columns', 'topic', *apis) == [dict(topic='old.v2')]
    assert ('omits 1 row with no value for idle' if apis else 'omits 1 row whose value is unknown') in run(node, 'topic', 'list', '--filter', 'idle>30d v2', *apis)[2]


@pytest.mark.slow
@pytest.mark.parametrize('stop', ['stop', 'kill9'])
def test_an_empty_topic_has_a_lower_bound_of_its_idle_time(stop):
    cluster = Cluster(1, 'log.retention.check.interval.ms=100').start()
    broker = cluster.broker(1)

    def produce_old_record(topic, partition):
        cluster.command('topic', 'produce', topic, '-p', partition, '--input-format', 'json', '--allow-expiry',
                        data=json.dumps(dict(value='x', timestamp_ms=int(time.time() * 1000) - 40 * DAY_MS)) + '\n')

    for topic, retention_ms in ('expired', DAY_MS), ('mixed', -1), ('unused', -1):
        cluster.command('topic', 'create', topic, '2', '1', 'retention.ms=%d' % retention_ms)
    produce_old_record('expired', '0')
    produce_old_record('mixed', '0')
    cluster.until('the expiry', lambda: names(cluster, 'topic', 'expired records=0') and glob.glob(broker.data + '/expired-0/*1.log'))
    cluster.until('the end of the writes', lambda: names(cluster, 'topic', 'idle>20d') == ['mixed'])
    getattr(broker, stop)()
    for path in glob.glob(broker.data + '/expired-0/*.log'):
        os.utime(path, (time.time() - 23.5 * 86400,) * 2)
    broker.start()
    cluster.until('the bound', lambda: names(cluster, 'topic', 'idle>20d') == ['expired', 'mixed'])
    assert '>=23d' in cluster.command('topic', 'list', '--sample', '0', '--columns', 'topic,idle')
    assert names(cluster, 'topic', 'expired idle<30d') == names(cluster, 'topic', 'expired idle>30d') == []
    delete = 'topic', 'delete', '--filter', 'idle>20d'
    outdated = confirmation(cluster, *delete)
    assert outdated[1].startswith('2-topics')
    for topic, partition in ('expired', '0'), ('mixed', '1'):
        cluster.command('topic', 'produce', topic, '-p', partition, data='a\n')
        cluster.command('topic', 'truncate', topic + '-' + partition, '--confirm', topic)
    assert names(cluster, 'topic', 'idle>1h') == []
    run(cluster, *delete, *outdated)
    assert names(cluster, 'topic', 'partitions=2') == ['expired', 'mixed', 'unused']


def names(node, noun, expression):
    return sorted(row[noun] for row in rows(node, noun, 'list', '--sample', '0', '--filter', expression))


def confirmation(node, *args):
    return '--confirm', re.search(r'confirm +(\d+-\w+-\w+)', node.command(*args, '--dry-run'))[1]


def test_a_change_refuses_an_empty_filter(node):
    status, _, errors = run(node, 'topic', 'delete', '--filter', ' ', '--dry-run')
    assert status == 2 and '--filter is empty' in errors


@pytest.mark.slow
def test_a_confirmation_is_only_for_what_the_dry_run_showed(node):
    delete = 'topic', 'delete', '--filter', 'topic~^swap'
    node.command('topic', 'create', 'swap-a', '1', '1')
    for commands in (['delete swap-a --confirm swap-a', 'create swap-b 1 1'],
                     ['delete swap-b --confirm swap-b', 'create swap-b 1 1'], ['produce swap-b']):
        outdated = confirmation(node, *delete)
        for command in commands:
            node.command('topic', *command.split(), data='a\n')
        status, _, errors = run(node, *delete, *outdated)
        assert status != 0 and 'requires --confirm 1-topic-' in errors
    assert names(node, 'topic', 'swap') == ['swap-b']


@pytest.mark.slow
def test_bulk_deletion_skips_what_connected_clients_use(node):
    def skip_reasons(noun):
        out = run(node, noun, 'delete', '--filter', noun + '~^live', '--dry-run', '--format', 'json')[1]
        return [row['skip_reason'] for row in json.loads(out)['changes']]

    for name in 'live', 'joined':
        node.command('topic', 'create', name, '1', '1')
    # The brokers count connections by client id, so the member also stands for the producer.
    node.kcat('-P', '-t', 'live', '-Xclient.id=live', data=b'a\n')
    with subprocess.Popen(['kcat', '-b', node.bootstrap, '-Xclient.id=live', '-G', 'live', 'joined']) as member:
        try:
            node.until('the member', lambda: names(node, 'group', 'live members=1'))
            assert skip_reasons('group') == ['it has members']
            assert skip_reasons('topic') == ['its producer is connected']
        finally:
            member.terminate()


@pytest.mark.slow
def test_bulk_deletion_spares_topics_in_use_and_can_be_undone(node):
    for name, *settings in map(str.split, ('x.a', 'x.b', 'x.unheld deleted.topic.retention.ms=0', '_x.state', 'x.read', 'x.tailed',
                                           'x.table cleanup.policy=compact,delete')):
        node.command('topic', 'create', name, '1', '1', *settings)
    for topic in 'x.read', 'x.tailed':
        node.kcat('-P', '-t', topic, data=b'a\n')
    for group in 'gone-1', 'gone-2':
        node.kcat('-G', group, '-X', 'auto.offset.reset=earliest', '-e', 'x.read')
    node.kcat('-C', '-t', 'x.tailed', '-e')
    delete = 'topic', 'delete', '--filter', 'topic~x[.]'
    assert {row['name']: row['skip_reason'] or row['old'][:6] for row in rows(node, *delete, '--dry-run')['changes']} == {
        'x.a': 'held f', 'x.b': 'held f', 'x.unheld': 'cannot', '_x.state': 'internal', 'x.table': 'compacted',
        'x.read': 'a group has offsets in it', 'x.tailed': 'a consumer reads it'}
    assert run(node, *delete, '--confirm', '3-topics')[0] != 0
    node.command(*delete, *confirmation(node, *delete))
    assert names(node, 'topic', 'x[.]') == ['_x.state', 'x.read', 'x.table', 'x.tailed']
    assert 'x.unheld  left out: the topic is not held' in run(node, 'change', 'undo', 'last')[1]
    assert names(node, 'topic', 'x[.][abu]') == ['x.a', 'x.b']

    node.command('topic', 'alter', '--filter', 'x[.][ab]', 'retention.ms=1h', '--confirm', 'cluster')
    assert names(node, 'topic', 'retention=1h') == ['x.a', 'x.b']
    node.command('change', 'undo', 'last')
    assert names(node, 'topic', 'retention=1h') == []

    delete = 'group', 'delete', '--filter', 'gone'
    node.command(*delete, *confirmation(node, *delete))
    assert names(node, 'group', 'members=0 !live') == ['billing']


@pytest.mark.slow
def test_marked_topics_are_checked_again_before_their_deletion(node):
    for name in 'tmp-a', 'tmp-b':
        node.command('topic', 'create', name, '1', '1')
    terminal = node.terminal(columns=80, rows=24)
    terminal.await_data()
    terminal.keys('3', '/tmp records=0', 'Enter')
    terminal.expect('^tmp-a.*\ntmp-b')
    terminal.keys('a', 'mark all', 'Enter', 'C-d')
    terminal.expect('tmp-b +held for')
    node.command('topic', 'create', 'tmp-late', '1', '1')
    node.kcat('-P', '-t', 'tmp-a', data=b'a\n')
    for outcome in 'The cluster changed, so nothing was sent', '2 of 2 deleted':
        assert names(node, 'topic', 'tmp') == ['tmp-a', 'tmp-b', 'tmp-late']
        terminal.keys('y')
        terminal.keys(terminal.expect(r'(?i)type.*(2-topics-\w{6})')[1], 'Enter')
        terminal.expect(outcome)
    assert names(node, 'topic', 'tmp') == ['tmp-late']


@pytest.mark.slow
def test_the_settings_of_several_groups_change_and_return(node):
    def changed():
        return [group for group in ('an etl 1', 'an-etl', 'billing')
                if '51234' in node.command('group', 'describe', '--config', group, '--format', 'json')]

    node.command('topic', 'create', 'etl', '1', '1')
    node.kcat('-P', '-t', 'etl', data=b'a\n')
    for group in 'an etl 1', 'an-etl':
        node.kcat('-G', group, '-X', 'auto.offset.reset=earliest', '-e', 'etl')
    node.command('group', 'alter', '--filter', 'group~etl', 'consumer.session.timeout.ms=51234', 'consumer.heartbeat.interval.ms=6s')
    assert changed() == ['an etl 1', 'an-etl']
    node.command('change', 'undo', 'last')
    assert changed() == []
    terminal = node.terminal(columns=80, rows=24)
    terminal.await_data()
    terminal.keys('5', '/etl', 'Enter')
    terminal.expect('an-etl')
    terminal.keys('a', 'mark all', 'Enter', 'a', 'edit', 'Enter', 'consumer.session.timeout.ms=51234', 'Enter')
    terminal.expect('2 of 2 selected groups')


def test_subscriptions_are_a_list(node):
    for name, interval in ('a', 1000), ('b', 2000), ('c', 30000):
        node.command('subscription', 'alter', name, 'metrics=*', 'interval.ms=%d' % interval)
    assert rows(node, 'subscription', 'list', '--filter', 'interval.ms>1k', '--sort', 'interval.ms', '--columns', 'name') == [
        dict(name='c'), dict(name='b')]
    assert node.command('subscription', 'list', '--format', 'csv').split()[1] == 'a,1000,*,'


def complete(line):
    return subprocess.check_output([BARNABAS, '__complete', 'barnabas ' + line], text=True).splitlines()


def test_every_list_command_has_the_list_options():
    commands = [noun + ' ' + verb for noun in complete('') for verb in complete(noun + ' list')]
    common = set(complete('quota list --'))
    commands += [command + ' ' + option for command in commands for option in complete(command + ' --')
                 if option not in common and '--help' in (more := complete('%s %s --' % (command, option))) and option not in more]
    assert len(commands) > 20
    for command in commands:
        assert {'--filter', '--sort', '--columns', '--watch', '--sample'} <= set(complete(command + ' --')), command


@pytest.mark.parametrize('line, expected', [
    ('topic list --sort idl', ['idle']), ('topic list --columns topic,min', ['topic,min_isr']), ('topic list --sort tren', []),
    ("topic delete --filter 'size>1GB !idl", ['size>1GB !idle=', 'size>1GB !idle!=']),
    ("group list --filter 'a b' --sort coord", ['coordinator']), ('topic create --sort ', [])])
def test_the_shell_completes_column_names(line, expected):
    assert complete(line) == expected


def test_a_partition_is_read_once_however_it_is_spelled(node):
    assert len(node.command('topic', 'consume', 'old.v2-0', 'old.v2:0', 'old.v2:1', '--format', 'json').splitlines()) == 2


@pytest.mark.slow
def test_a_search_covers_the_marked_topics(node):
    for topic in 'step-a', 'step-b', 'step-c', 'unmarked':
        node.command('topic', 'create', topic, '1', '1')
        node.kcat('-P', '-t', topic, data=b'order-1\n' + b'order-2\n' * (topic != 'step-b'))
    terminal = node.terminal(columns=80, rows=24)
    terminal.await_data()
    terminal.keys('3', '/step', 'Enter')
    terminal.expect('step-c')
    terminal.keys('a', 'mark all', 'Enter', ':search order-1', 'Enter')
    terminal.expect('Complete: 3 matches in 5 records.*3 of 3 topics')
    terminal.keys('/order-2', 'Enter')
    terminal.expect('Complete: 2 matches')
    terminal.expect('^step-a .*order-2.*\nstep-c .*order-2')
    terminal.keys('j', ':republish', 'Enter')
    terminal.expect('step-c-0')


@pytest.mark.slow
def test_the_screen_leads_to_the_deletion_of_idle_topics_in_five_keys(node):
    node.command('topic', 'create', 'ancient', '1', '1', 'retention.ms=-1')
    node.command('topic', 'produce', 'ancient', '--input-format', 'json', data='{"value": "x", "timestamp_ms": 1000}\n')
    terminal = node.terminal(columns=80, rows=24)
    terminal.await_data()
    terminal.keys('3', '/')
    terminal.keys(terminal.expect(r'such as (idle>\w+)')[1])
    terminal.expect('^ancient.*\nold.v2')
    for key, hint in ('Enter', r'Ctrl\+A marks these 2'), ('C-a', r'Ctrl\+D to delete'), ('C-d', 'ancient +held for'):
        terminal.keys(key)
        terminal.expect(hint)


def test_arguments_select_rows(node):
    def select(key, *args):
        return sorted(row[key] for row in json.loads(start(node, *args, '--format', 'json').communicate()[0]))

    assert select('topic', 'topic', 'list', '[no]??.v*') == ['new.v2', 'old.v2']
    assert 'billing' in select('group', 'group', 'list', 'new.v2')
    assert select('group', 'group', 'list', 'v2.empty') == []
    assert select('topic', 'partition', 'list', '--under-replicated') == []
    preview = start(node, 'topic', 'delete', 'old.*', '--dry-run').communicate()[0]
    assert 'old.v2' in preview and 'v2.empty' not in preview


@pytest.mark.parametrize('command, error', [
    ('topic describe 2.empty', 'did you mean v2.empty?'), ('topic delete odl.v2', 'did you mean old.v2?'),
    ('group describe biling', 'did you mean billing?'), ('topic describe zebra', 'zebra: not found\n'),
    ('partition describe old.v2-7 --sample 0', 'partition old.v2-7: not found'), ('partition describe old.v2', 'expected a partition')])
def test_an_unknown_name_is_explained(node, command, error):
    assert error in start(node, *command.split()).communicate()[1]


@pytest.mark.parametrize('command', ['topic describe zebra', 'partition describe old.v2-7', 'group describe zebra', 'broker describe 9',
                                     'transaction describe zebra'])
def test_an_unknown_name_has_a_json_document(node, command):
    status, out, errors = run(node, *command.split(), '--sample', '0', '--format', 'json')
    document = json.loads(out)
    assert (status, document['error']) == (3, 'not_found') and document['message'] in errors


def test_a_partition_is_described_with_its_keys_and_readers(node):
    node.command('topic', 'create', 'keyed', '1', '1')
    node.kcat('-P', '-t', 'keyed', '-K:', data=b'hot:1\nhot:2\nhot:3\ncold:4\n')
    node.kcat('-G', 'audit', '-X', 'auto.offset.reset=earliest', '-e', 'keyed')
    describe = ('partition', 'describe', 'keyed-0', '--sample', '0')
    assert re.search(r'(?s)audit.*\nhot +3 [^\n]*75.0%', start(node, *describe).communicate()[0])
    assert 'audit' in [row['group'] for row in json.loads(start(node, *describe, '--format', 'json').communicate()[0])]


@pytest.mark.slow
def test_a_bulk_deletion_shows_the_prefix_of_long_names(node):
    topics = ['prod.apac.commerce.catalog.thumbnail-%s.created' % size for size in 'abcdefghijkl']
    with node.broker(1).connect() as conn:
        conn.call('CreateTopics', 4, TimeoutMs=60000, Topics=[dict(Name=name, NumPartitions=1, ReplicationFactor=1) for name in topics])
    terminal = node.terminal(columns=80, rows=24)
    terminal.await_data()
    terminal.keys('3', '/thumbnail records=0', 'Enter')
    terminal.expect(r'\b12 of \d+ rows')
    terminal.keys('C-a', 'C-d')
    terminal.expect(topics[0] + ' +held for')
