"""Compares the console's JSON with the output of Kafka's tools on an idle cluster: first with all brokers up, then
with one stopped and a reassignment to it pending.

The console differs on purpose in three cases. A partition with fewer replicas than min.insync.replicas is under its
minimum only if a replica is out of sync. A fallback of retention.ms is shown in that config's own unit. A voter that
has not fetched has no end offset or lag.
"""
import json
import os
import re
import subprocess
import time

import pytest

from tests.interop.mixed_cluster import stop_all
from tests.support.admin_requests import reassign
from tests.support.cluster import Cluster
from tests.support.java import java
from tests.support.software import KAFKA, THIS_BUILD
from tests.support.variants import Variant

pytestmark = pytest.mark.interop

SOFTWARE = THIS_BUILD
# Disable no-op metadata records and leader rebalancing, so that the cluster state stays constant.
SETTINGS = ['default.replication.factor=3', 'min.insync.replicas=2', 'offsets.topic.num.partitions=2', 'offsets.topic.replication.factor=3',
            'auto.leader.rebalance.enable=false', 'broker.session.timeout.ms=6000', 'metadata.max.idle.interval.ms=0',
            'group.initial.rebalance.delay.ms=0']
SOURCES = {'DYNAMIC_TOPIC_CONFIG': 'topic', 'DYNAMIC_BROKER_CONFIG': 'broker', 'DYNAMIC_DEFAULT_BROKER_CONFIG': 'cluster',
           'STATIC_BROKER_CONFIG': 'file', 'DEFAULT_CONFIG': 'default'}
# The broker defaults that apply to these topic configs, although DescribeConfigs lists no synonyms for them.
UNLISTED_FALLBACKS = {'retention.ms': '604800000', 'segment.ms': '604800000', 'segment.jitter.ms': '0', 'flush.ms': str(2 ** 63 - 1)}
# Factors for converting configs such as log.retention.hours to milliseconds, the unit that the console shows.
UNITS = {('ms', 'hours'): 3600000, ('ms', 'minutes'): 60000}
NEAR_MS = 5000  # Tolerance for timestamps, which the console and the tools sample at different times.


class Comparison:
    """Counts comparisons and collects the differences."""

    def __init__(self):
        self.count, self.differences = 0, []

    def __call__(self, label, shown, printed):
        self.count += 1
        if shown != printed:
            self.differences.append('%s: the console shows %r, the tools print %r' % (label, shown, printed))

    def near(self, label, shown, printed):
        self(label, 'near %d' % printed if shown is not None and abs(shown - printed) < NEAR_MS else shown, 'near %d' % printed)

    def rows(self, label, shown, printed):
        """Compares the console's table `shown` with the table `printed` by Kafka's tools. Both are {key: {field:
        value}}.
        """
        self(label, sorted(shown), sorted(printed))
        for key in sorted(set(shown) & set(printed)):
            for name, value in printed[key].items():
                self('%s %s, %s' % (label, key, name), shown[key][name], value)


def number(word):
    return None if word in ('-', 'none', '') else int(word)


def numbers(fields):
    return [int(word) for word in fields.split(',') if word]


def table(output, first):
    """Parses the table whose header starts with `first` into a list of {column: value}."""
    rows, names = [], None
    for line in output.splitlines():
        fields = line.split()
        if fields[:1] == [first]:
            names = fields
        elif names and fields:
            rows.append(dict(zip(names, fields)))
    return rows


class ToolOutput:
    """Runs Kafka's tools and parses their output."""

    def __init__(self, tools, bootstrap):
        self.tools = tools
        self.at = ['--bootstrap-server', bootstrap]
        self.known = {}

    def __call__(self, name, *args):
        """Returns a tool's output, which is cached because the cluster is idle."""
        if (name, args) not in self.known:
            where = [*args, *self.at] if name == 'ClusterTool' else [*self.at, *args]
            self.known[(name, args)] = self.tools('', name, *where)
        return self.known[(name, args)]

    def topics(self):
        output = self('TopicCommand', '--describe')
        return {name: {'topic_id': topic_id, 'partitions': int(count), 'replication_factor': int(factor)} for name, topic_id, count, factor in
                re.findall(r'^Topic: (\S+)\s+TopicId: (\S+)\s+PartitionCount: (\d+)\s+ReplicationFactor: (\d+)', output, re.M)}

    def partitions(self, *which):
        rows = {}
        for line in self('TopicCommand', '--describe', *which).splitlines():
            if line.startswith('\t'):
                part = {name: value.strip() for name, value in (field.split(':', 1) for field in line.strip('\t').split('\t'))}
                rows[(part['Topic'], int(part['Partition']))] = {
                    'leader': number(part['Leader']), 'replicas': numbers(part['Replicas']), 'in_sync': sorted(numbers(part['Isr'])),
                    'eligible': sorted(numbers(part['Elr'])), 'adding': numbers(part.get('Adding Replicas', '')),
                    'removing': numbers(part.get('Removing Replicas', ''))}
        return rows

    def offsets(self, when):
        # Query only partitions that have a leader, because GetOffsetShell waits a minute for an offline
        # partition.
        led = ['%s:%d' % place for place, row in self.partitions().items() if row['leader']]
        output = self('GetOffsetShell', '--time', when, '--topic-partitions', ','.join(led))
        return {(topic, int(partition)): int(offset) for topic, partition, offset in re.findall(r'^(\S+):(\d+):(\d+)$', output, re.M)}

    def log_dirs(self):
        """Runs kafka-log-dirs and returns {(broker, directory): {(topic, partition): the replica's JSON object}}."""
        output = self('LogDirsCommand', '--describe')
        return {(broker['broker'], found['logDir']): {tuple([p['partition'].rpartition('-')[0], int(p['partition'].rpartition('-')[2])]): p
                                                      for p in found['partitions']}
                for broker in json.loads(re.search(r'^\{.*\}$', output, re.M).group())['brokers'] for found in broker['logDirs']}

    def brokers(self):
        output = self('ClusterTool', 'list-endpoints', '--include-fenced-brokers')
        return {int(row['ID']): {'host': row['HOST'], 'port': int(row['PORT']), 'rack': None if row['RACK'] == 'null' else row['RACK'],
                                 'state': {'unfenced': 'up'}.get(row['STATE'], row['STATE'])} for row in table(output, 'ID')}

    def configs(self, kind):
        """Returns {topic or broker: {config name: its value, source, sensitivity and fallback}}."""
        rows = {}
        for line in self('ConfigCommand', '--describe', '--all', '--entity-type', kind).splitlines():
            found = re.match(r'(?:All configs for (?:topic|broker) (\S+)|Default configs for .*) are:$', line)
            if found:
                matching = rows.setdefault(found.group(1), {})
            found = re.match(r'  (\S+?)=(.*) sensitive=(true|false) synonyms=\{(.*)\}$', line)
            if found:
                name, value, sensitive, output = found.groups()
                others = re.findall(r'([A-Z_]+_CONFIG):([^=]+)=(.*?)(?=, [A-Z_]+_CONFIG:|$)', output)
                source = others[0][0] if others else 'DEFAULT_CONFIG'
                fallback = next(((value, UNITS.get((name.rpartition('.')[2], other.rpartition('.')[2]), 1))
                                 for place, other, value in others if place != source), (None, 1))
                if source == 'DYNAMIC_TOPIC_CONFIG' and fallback[0] is None:
                    fallback = UNLISTED_FALLBACKS.get(name), 1
                matching[name] = {'value': None if value == 'null' else value, 'source': SOURCES[source], 'sensitive': sensitive == 'true',
                             'fallback': fallback[0] if fallback[1] == 1 else str(int(fallback[0]) * fallback[1])}
        return rows

    def groups(self, *args):
        return self('consumer.group.ConsumerGroupCommand', *args)


def index_by(rows, *names):
    """Converts the list `rows` to a dict whose keys are the values of the columns `names`."""
    return {tuple(row[name] for name in names) if len(names) > 1 else row[names[0]]: row for row in rows}


def compare_partitions(same, shown, printed):
    described, first, last = printed.partitions(), printed.offsets('earliest'), printed.offsets('latest')
    sizes = {(broker,) + place: p for (broker, _), parts in printed.log_dirs().items() for place, p in parts.items()}
    rows = {}
    for place, row in index_by(shown('partitions'), 'topic', 'partition').items():
        having = {name: [r['broker'] for r in row['replicas'] if r[name]] for name in ('in_sync', 'eligible', 'adding', 'removing')}
        rows[place] = dict(row, replicas=[r['broker'] for r in row['replicas']], in_sync=sorted(having['in_sync']),
                           eligible=sorted(having['eligible']), adding=having['adding'], removing=having['removing'])
        for replica in row['replicas']:
            size = sizes.get((replica['broker'],) + place)
            label = 'partition %s, replica %d' % (place, replica['broker'])
            same(label + ', size', replica['size_bytes'], size and size['size'])
            if size:  # Only live replicas report a size.
                same(label + ', end', replica['end_offset'], last.get(place))
                same(label + ', lag', replica['lag'], size['offsetLag'])
    same.rows('partition', rows, {place: dict(row, preferred_leader=row['replicas'][0], log_start_offset=first.get(place),
                                              high_watermark=last.get(place), last_stable_offset=last.get(place))
                                  for place, row in described.items()})
    moving = {place: {'adding': row['adding'], 'removing': row['removing']} for place, row in described.items() if row['adding'] or row['removing']}
    same.rows('reassignment', index_by(shown('reassignments'), 'topic', 'partition'), moving)
    listed = re.findall(r'^(\S+)-(\d+): replicas: \S+?\.(?: adding: (\S+?)\.)?(?: removing: (\S+?)\.)?$',
                        printed('reassign.ReassignPartitionsCommand', '--list'), re.M)
    same('reassignments listed', moving, {(topic, int(partition)): {'adding': numbers(adding), 'removing': numbers(removing)}
                                          for topic, partition, adding, removing in listed})


def compare_topics(same, shown, printed):
    topics, described, dirs = printed.topics(), printed.partitions(), printed.log_dirs()
    for name, topic in topics.items():
        configs = printed.configs('topics')[name]
        same.rows('setting of topic %s,' % name, index_by(shown('topic describe --config', name), 'name'), configs)
        topic['overrides'] = {setting: row['value'] for setting, row in configs.items() if row['source'] == 'topic'}
        topic['min_insync_replicas'] = int(configs['min.insync.replicas']['value'])
        sizes = [p['size'] for parts in dirs.values() for place, p in parts.items() if place[0] == name]
        replicas = sum(len(row['replicas']) for place, row in described.items() if place[0] == name)
        topic['size_bytes'] = sum(sizes) if len(sizes) == replicas else None
    same.rows('topic', index_by(shown('topics'), 'topic'), topics)


def compare_brokers(same, shown, printed):
    brokers, described, dirs = printed.brokers(), printed.partitions(), printed.log_dirs()
    for node, broker in brokers.items():
        matching = [row for row in described.values() if node in row['replicas']]
        broker.update(leaders=sum(row['leader'] == node for row in matching), replicas=len(matching),
                      out_of_sync=sum(node not in row['in_sync'] + row['adding'] for row in matching))
        sizes = [sum(p['size'] for p in parts.values()) for (owner, _), parts in dirs.items() if owner == node]
        broker['size_bytes'] = sum(sizes) if sizes else None
        if broker['state'] == 'up':
            same.rows('setting of broker %d,' % node, index_by(shown('broker describe --config', str(node)), 'name'), printed.configs('brokers')[str(node)])
    same.rows('broker', index_by(shown('brokers'), 'broker'), brokers)
    same.rows('log directory', index_by(shown('log-dirs'), 'broker', 'directory'),
              {place: {'replicas': len(parts), 'moving_in': sum(p['isFuture'] for p in parts.values()), 'error': None,
                       'size_bytes': sum(p['size'] for p in parts.values())} for place, parts in dirs.items()})


def compare_overview(same, shown, printed):
    states = [broker['state'] for broker in printed.brokers().values()]
    described = printed.partitions()
    same.rows('overview', {'': shown('overview')}, {'': {
        'cluster_id': re.search(r'Cluster ID: (\S+)', printed('ClusterTool', 'cluster-id')).group(1),
        'brokers': states.count('up'), 'brokers_missing': len(states) - states.count('up'),
        'topics': len(printed.topics()), 'partitions': len(described),
        'offline_partitions': len(printed.partitions('--unavailable-partitions')),
        # kafka-topics reports a partition as under min ISR even when all its replicas are in sync, if there are
        # fewer replicas than min.insync.replicas. The console does not, so leave those partitions out.
        'under_min_isr_partitions': sum(row['leader'] is None or len(row['in_sync']) < len(row['replicas'])
                                        for row in printed.partitions('--under-min-isr-partitions').values()),
        'under_replicated_partitions': len(printed.partitions('--under-replicated-partitions')),
        'non_preferred_leader_partitions': sum(row['leader'] not in (None, row['replicas'][0]) for row in described.values()),
        'groups': len(table(printed.groups('--list', '--state'), 'GROUP'))}})


def compare_quorum(same, shown, printed):
    output = printed('MetadataQuorumCommand', 'describe', '--status')
    status = dict(line.split(':', 1) for line in output.splitlines() if ':' in line)
    quorum = shown('quorum')
    same.rows('quorum', {'': quorum}, {'': {'leader': int(status['LeaderId']), 'leader_epoch': int(status['LeaderEpoch']),
                                            'high_watermark': int(status['HighWatermark'])}})
    rows = table(printed('MetadataQuorumCommand', 'describe', '--replication'), 'NodeId')
    for kind in 'voters', 'observers':
        matching = {int(row['NodeId']): row for row in rows if (row['Status'] == 'Observer') == (kind == 'observers')}
        nodes = index_by(quorum[kind], 'node')
        # A LogEndOffset of -1 means that the node has not fetched from the current quorum leader.
        fetched = {node for node, row in matching.items() if row['LogEndOffset'] != '-1'}
        same.rows(kind, nodes, {node: {'log_end_offset': int(row['LogEndOffset']) if node in fetched else None,
                                       'lag': int(row['Lag']) if node in fetched else None} for node, row in matching.items()})
        for node in fetched & set(nodes):
            same.near('quorum %d, last fetch' % node, nodes[node]['last_fetch_ms'], int(matching[node]['LastFetchTimestamp']))
            same.near('quorum %d, caught up' % node, nodes[node]['last_caught_up_ms'], int(matching[node]['LastCaughtUpTimestamp']))


def assigned(word):
    """Parses an assignment such as "orders:0,2;pairs:1" into [(topic, partition)]."""
    return sorted((topic, int(partition)) for topic, partitions in re.findall(r'([^;:]+):([\d,]+)', word) for partition in partitions.split(','))


def compare_groups(same, shown, printed):
    types = {row['GROUP']: row['TYPE'].lower() for row in table(printed.groups('--list', '--state', '--type'), 'GROUP')}
    members, offsets = {name: {} for name in types}, {name: {} for name in types}
    for row in table(printed.groups('--describe', '--all-groups', '--members', '--verbose'), 'GROUP'):
        if row['GROUP'] in types:
            members[row['GROUP']][row['CONSUMER-ID']] = {'client_id': row['CLIENT-ID'], 'host': row['HOST'],
                                                         'partitions': assigned(row['CURRENT-ASSIGNMENT'])}
    for row in table(printed.groups('--describe', '--all-groups', '--offsets'), 'GROUP'):
        if row['GROUP'] in types:
            offsets[row['GROUP']][(row['TOPIC'], int(row['PARTITION']))] = {
                'committed': number(row['CURRENT-OFFSET']), 'end_offset': number(row['LOG-END-OFFSET']), 'lag': number(row['LAG'])}
    states = {}
    for line in printed.groups('--describe', '--all-groups', '--state').splitlines():
        found = re.match(r'(\S+) +\S+ +\((\d+)\) +(\S*) +(\w+) +(\d+)$', line.strip())
        if found:
            states[found.group(1)] = {'coordinator': int(found.group(2)), 'protocol': found.group(3).strip('-'), 'state': found.group(4)}
            same('members of ' + found.group(1), len(members[found.group(1)]), int(found.group(5)))
    groups = index_by(shown('groups'), 'group')
    same.rows('group', groups, {name: dict(states.get(name, {}), type=kind) for name, kind in types.items()})
    for name in set(groups) & set(types):
        rows = {m['member_id']: dict(m, partitions=sorted((p['topic'], p['partition']) for p in m['partitions'])) for m in groups[name]['members']}
        same.rows('member of %s,' % name, rows, members[name])
        same.rows('offset of %s,' % name, index_by(groups[name]['offsets'], 'topic', 'partition'), offsets[name])


def compare_messages(same, shown, printed):
    output = printed('consumer.ConsoleConsumer', '--topic', 'orders', '--partition', '0', '--offset', '5', '--max-messages', '16', *(
        word for name in ('offset', 'timestamp', 'key', 'headers') for word in ('--formatter-property', 'print.%s=true' % name)))
    rows = re.findall(r'^CreateTime:(\d+)\tOffset:(\d+)\t(\S+)\t(.*?)\t(.*)$', output, re.M)
    messages = index_by(shown('messages', 'orders:0', '5'), 'offset')
    for message in messages.values():
        message['headers'] = ','.join('%s:%s' % (h['key'], h['value']) for h in message['headers']) or 'NO_HEADERS'
    same.rows('message', messages, {int(offset): {'timestamp_ms': int(time_), 'key': None if key == 'null' else key, 'value': value, 'headers': headers}
                                    for time_, offset, headers, key, value in rows})


def compare(label, servers, tools):
    same, printed = Comparison(), ToolOutput(tools, servers.bootstrap)
    for screen in compare_overview, compare_brokers, compare_topics, compare_partitions, compare_groups, compare_quorum, compare_messages:
        before, began = same.count, time.monotonic()
        screen(same, servers.console, printed)
        print('%s: %d of %s, %.1f s' % (label, same.count - before, screen.__name__.partition('_')[2], time.monotonic() - began), flush=True)
    return same.differences


def populate(servers, tools):
    """Creates topics, records, configs and groups. Returns the consumer processes that keep running."""
    at = ['--bootstrap-server', servers.bootstrap]
    for topic, replicas, *configs in (('orders', '1:2:3,2:3:1,3:1:2', 'retention.ms=86400000', 'cleanup.policy=delete'), ('pairs', '2:3,3:2'),
                                      ('alone', '1,3'), ('moving', '1:2')):
        tools('Created topic', 'TopicCommand', *at, '--create', '--topic', topic, '--replica-assignment', replicas,
              *(word for config in configs for word in ('--config', config)))
    for partition, count in ((0, 20), (1, 7)):
        servers.kcat('-P', '-t', 'orders', '-p', str(partition), '-K', ':', '-H', 'from=K.', '-z', 'lz4',
                     data=b''.join(b'k%d:order %d\n' % (i, i) for i in range(count)))
    servers.kcat('-P', '-t', 'orders', '-p', '0', data=b'last\n')
    servers.kcat('-P', '-t', 'pairs', '-p', '1', data=b'x\n' * 100)
    path = os.path.join(servers.root, 'delete.json')
    with open(path, 'w') as file:
        json.dump({'version': 1, 'partitions': [{'topic': 'pairs', 'partition': 1, 'offset': 30}]}, file)
    tools('low_watermark: 30', 'DeleteRecordsCommand', *at, '--offset-json-file', path)
    for entity, setting in (['--entity-name', '2'], 'leader.replication.throttled.rate=100000000'), (['--entity-default'], 'message.max.bytes=2000000'):
        tools('Completed updating', 'ConfigCommand', *at, '--alter', '--entity-type', 'brokers', *entity, '--add-config', setting)
    reading = ['kcat', '-b', servers.bootstrap, '-X', 'auto.offset.reset=earliest', '-X', 'auto.commit.interval.ms=200']
    subprocess.run(reading + ['-G', 'left', '-c', '5', 'orders'], check=True, capture_output=True)
    consumers = [subprocess.Popen(reading + ['-X', 'client.id=' + name, '-G', 'readers', 'orders', 'pairs'], stdout=subprocess.DEVNULL,
                                  stderr=subprocess.DEVNULL) for name in ('one', 'two')]
    if SOFTWARE.is_kafka:  # On Apache Kafka, also start a KIP-848 consumer. Auto-commit is off to keep the cluster idle.
        tools('modern', 'consumer.group.ConsumerGroupCommand', *at, '--reset-offsets', '--group', 'modern', '--topic', 'orders', '--to-latest', '--execute')
        command = java('org.apache.kafka.tools.consumer.ConsoleConsumer', *at, '--topic', 'orders', '--group', 'modern', '--command-property',
                       'group.protocol=consumer', '--command-property', 'enable.auto.commit=false', log_level='off')
        consumers.append(subprocess.Popen(command, stdout=subprocess.DEVNULL))
    return consumers


def groups_caught_up(servers, members):
    """Returns whether each group has the expected members and the active groups have no lag."""
    groups = index_by(servers.console('groups', '--sample', '0') or [], 'group')
    return all(name in groups and len(groups[name]['members'] or []) == count and all(m['partitions'] for m in groups[name]['members']) and
               (count == 0 or groups[name]['state'] == 'Stable' and all(o['end_offset'] in (0, o['committed']) for o in groups[name]['offsets']))
               for name, count in members.items())


def test_views_match_the_tools(tools):
    servers = Cluster(3, *SETTINGS, software=SOFTWARE)
    for broker in servers.brokers:
        broker.settings.append('broker.rack=floor-%d' % broker.node_id)
    servers.start()
    consumers = populate(servers, tools)
    members = {'left': 0, 'readers': 2, **({'modern': 1} if SOFTWARE.is_kafka else {})}
    try:
        servers.until('the groups catch up', lambda: groups_caught_up(servers, members))
        differences = compare('all brokers up', servers, tools)
        servers.broker(3).stop()
        servers.bootstrap = ','.join(broker.address for broker in servers.brokers[:2])
        servers.until('fenced', lambda: index_by(servers.console('brokers'), 'broker')[3]['state'] == 'fenced')
        assert reassign(servers, 'moving', {0: [1, 3]}) == (0, [0])
        servers.until('the groups catch up', lambda: groups_caught_up(servers, members))
        differences += compare('one broker down', servers, tools)
    finally:
        for consumer in consumers:
            consumer.kill()
            consumer.wait()
    assert not differences, '\n'.join(differences)
    if SOFTWARE.is_kafka:
        servers.close()
    else:
        stop_all(servers)


kafka = Variant('long', 'manual', SOFTWARE=KAFKA)
