#!/usr/bin/env python3
"""What the console shows of a quiet cluster, name by name and number by number, beside what Kafka's own tools print: with
all brokers there, then with one away and a partition on its way to it.

In the environment as for three.py, and BARNABAS. With APACHE_KAFKA_JARS the cluster is Apache Kafka's.
"""
import json
import os
import re
import subprocess
import sys
import time

sys.dont_write_bytecode = True
from three import Cluster, HERE, Tools, java, stop_all  # noqa: E402
from test_reassign import reassign  # noqa: E402  (three.py has said where it is)
sys.path.append(os.path.join(HERE, '..', 'console'))
import apache  # noqa: E402

# No record comes into the metadata log by itself, and no leader is moved back.
SETTINGS = ['default.replication.factor=3', 'min.insync.replicas=2', 'offsets.topic.num.partitions=2', 'offsets.topic.replication.factor=3',
            'auto.leader.rebalance.enable=false', 'broker.session.timeout.ms=6000', 'metadata.max.idle.interval.ms=0',
            'group.initial.rebalance.delay.ms=0']
SOURCES = {'DYNAMIC_TOPIC_CONFIG': 'topic', 'DYNAMIC_BROKER_CONFIG': 'broker', 'DYNAMIC_DEFAULT_BROKER_CONFIG': 'cluster',
           'STATIC_BROKER_CONFIG': 'file', 'DEFAULT_CONFIG': 'default'}
UNITS = {('ms', 'hours'): 3600000, ('ms', 'minutes'): 60000}  # retention.ms is otherwise log.retention.hours=168
NEAR_MS = 5000  # times of what goes on: both were asked within this


class Comparison:
    """Counts what is the same and keeps what is not."""

    def __init__(self):
        self.count, self.differences = 0, []

    def __call__(self, what, shown, printed):
        self.count += 1
        if shown != printed:
            self.differences.append('%s: the console shows %r, the tools print %r' % (what, shown, printed))

    def near(self, what, shown, printed):
        self(what, 'near %d' % printed if shown is not None and abs(shown - printed) < NEAR_MS else shown, 'near %d' % printed)

    def rows(self, what, shown, printed):
        """Of two dicts: who is there, then what is said of each."""
        self(what, sorted(shown), sorted(printed))
        for key in sorted(set(shown) & set(printed)):
            for name, value in printed[key].items():
                self('%s %s, %s' % (what, key, name), shown[key][name], value)


def number(word):
    return None if word in ('-', 'none', '') else int(word)


def numbers(words):
    return [int(word) for word in words.split(',') if word]


def table(said, first):
    """The rows below the heading that begins with `first`, by its words; an empty line ends a group's."""
    rows, names = [], None
    for line in said.splitlines():
        words = line.split()
        if words[:1] == [first]:
            names = words
        elif names and words:
            rows.append(dict(zip(names, words)))
    return rows


class Printed:
    """What the tools print of a cluster."""

    def __init__(self, tools, bootstrap):
        self.tools = tools
        self.at = ['--bootstrap-server', bootstrap]
        self.known = {}

    def __call__(self, name, *words):
        """Asks once: all is quiet."""
        if (name, words) not in self.known:
            where = [*words, *self.at] if name == 'ClusterTool' else [*self.at, *words]
            self.known[(name, words)] = self.tools('', name, *where)
        return self.known[(name, words)]

    def topics(self):
        said = self('TopicCommand', '--describe')
        return {name: {'topic_id': topic_id, 'partitions': int(count), 'replication_factor': int(factor)} for name, topic_id, count, factor in
                re.findall(r'^Topic: (\S+)\s+TopicId: (\S+)\s+PartitionCount: (\d+)\s+ReplicationFactor: (\d+)', said, re.M)}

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
        led = ['%s:%d' % place for place, row in self.partitions().items() if row['leader']]  # for others it waits a minute
        said = self('GetOffsetShell', '--time', when, '--topic-partitions', ','.join(led))
        return {(topic, int(partition)): int(offset) for topic, partition, offset in re.findall(r'^(\S+):(\d+):(\d+)$', said, re.M)}

    def log_dirs(self):
        """{(broker, directory): {(topic, partition): row}}"""
        said = self('LogDirsCommand', '--describe')
        return {(broker['broker'], found['logDir']): {tuple([p['partition'].rpartition('-')[0], int(p['partition'].rpartition('-')[2])]): p
                                                      for p in found['partitions']}
                for broker in json.loads(re.search(r'^\{.*\}$', said, re.M).group())['brokers'] for found in broker['logDirs']}

    def brokers(self):
        said = self('ClusterTool', 'list-endpoints', '--include-fenced-brokers')
        return {int(row['ID']): {'host': row['HOST'], 'port': int(row['PORT']), 'rack': None if row['RACK'] == 'null' else row['RACK'],
                                 'state': {'unfenced': 'up'}.get(row['STATE'], row['STATE'])} for row in table(said, 'ID')}

    def configs(self, kind):
        """By topic or broker and setting: value, where it comes from, what else it would be."""
        rows = {}
        for line in self('ConfigCommand', '--describe', '--all', '--entity-type', kind).splitlines():
            found = re.match(r'(?:All configs for (?:topic|broker) (\S+)|Default configs for .*) are:$', line)
            if found:
                its = rows.setdefault(found.group(1), {})
            found = re.match(r'  (\S+?)=(.*) sensitive=(true|false) synonyms=\{(.*)\}$', line)
            if found:
                name, value, sensitive, said = found.groups()
                others = re.findall(r'([A-Z_]+_CONFIG):([^=]+)=(.*?)(?=, [A-Z_]+_CONFIG:|$)', said)
                source = others[0][0] if others else 'DEFAULT_CONFIG'
                fallback = next(((value, UNITS.get((name.rpartition('.')[2], other.rpartition('.')[2]), 1))
                                 for place, other, value in others if place != source), (None, 1))
                its[name] = {'value': None if value == 'null' else value, 'source': SOURCES[source], 'sensitive': sensitive == 'true',
                             'fallback': fallback[0] if fallback[1] == 1 else str(int(fallback[0]) * fallback[1])}
        return rows

    def groups(self, *words):
        return self('consumer.group.ConsumerGroupCommand', *words)


def by(rows, *names):
    """A view's rows by what they are of."""
    return {tuple(row[name] for name in names) if len(names) > 1 else row[names[0]]: row for row in rows}


def compare_partitions(same, shown, printed):
    described, first, last = printed.partitions(), printed.offsets('earliest'), printed.offsets('latest')
    sizes = {(broker,) + place: p for (broker, _), parts in printed.log_dirs().items() for place, p in parts.items()}
    rows = {}
    for place, row in by(shown('partitions'), 'topic', 'partition').items():
        having = {name: [r['broker'] for r in row['replicas'] if r[name]] for name in ('in_sync', 'eligible', 'adding', 'removing')}
        rows[place] = dict(row, replicas=[r['broker'] for r in row['replicas']], in_sync=sorted(having['in_sync']),
                           eligible=sorted(having['eligible']), adding=having['adding'], removing=having['removing'])
        for replica in row['replicas']:
            size = sizes.get((replica['broker'],) + place)
            what = 'partition %s, replica %d' % (place, replica['broker'])
            same(what + ', size', replica['size_bytes'], size and size['size'])
            if size:  # it is there
                same(what + ', end', replica['end_offset'], last.get(place))
                same(what + ', lag', replica['lag'], size['offsetLag'])
    same.rows('partition', rows, {place: dict(row, preferred_leader=row['replicas'][0], log_start_offset=first.get(place),
                                              high_watermark=last.get(place), last_stable_offset=last.get(place))
                                  for place, row in described.items()})
    moving = {place: {'adding': row['adding'], 'removing': row['removing']} for place, row in described.items() if row['adding'] or row['removing']}
    same.rows('reassignment', by(shown('reassignments'), 'topic', 'partition'), moving)
    listed = re.findall(r'^(\S+)-(\d+): replicas: \S+?\.(?: adding: (\S+?)\.)?(?: removing: (\S+?)\.)?$',
                        printed('reassign.ReassignPartitionsCommand', '--list'), re.M)
    same('reassignments listed', moving, {(topic, int(partition)): {'adding': numbers(adding), 'removing': numbers(removing)}
                                          for topic, partition, adding, removing in listed})


def compare_topics(same, shown, printed):
    topics, described, dirs = printed.topics(), printed.partitions(), printed.log_dirs()
    for name, topic in topics.items():
        configs = printed.configs('topics')[name]
        same.rows('setting of topic %s,' % name, by(shown('configs', name), 'name'), configs)
        topic['overrides'] = {setting: row['value'] for setting, row in configs.items() if row['source'] == 'topic'}
        topic['min_insync_replicas'] = int(configs['min.insync.replicas']['value'])
        sizes = [p['size'] for parts in dirs.values() for place, p in parts.items() if place[0] == name]
        replicas = sum(len(row['replicas']) for place, row in described.items() if place[0] == name)
        topic['size_bytes'] = sum(sizes) if len(sizes) == replicas else None
    same.rows('topic', by(shown('topics'), 'topic'), topics)


def compare_brokers(same, shown, printed):
    brokers, described, dirs = printed.brokers(), printed.partitions(), printed.log_dirs()
    for node, broker in brokers.items():
        its = [row for row in described.values() if node in row['replicas']]
        broker.update(leaders=sum(row['leader'] == node for row in its), replicas=len(its),
                      out_of_sync=sum(node not in row['in_sync'] + row['adding'] for row in its))
        sizes = [sum(p['size'] for p in parts.values()) for (owner, _), parts in dirs.items() if owner == node]
        broker['size_bytes'] = sum(sizes) if sizes else None
        if broker['state'] == 'up':
            same.rows('setting of broker %d,' % node, by(shown('configs', str(node)), 'name'), printed.configs('brokers')[str(node)])
    same.rows('broker', by(shown('brokers'), 'broker'), brokers)
    same.rows('log directory', by(shown('log-dirs'), 'broker', 'directory'),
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
        # The tool counts also those with fewer replicas than min.insync.replicas. The brokers write to them.
        'under_min_isr_partitions': sum(row['leader'] is None or len(row['in_sync']) < len(row['replicas'])
                                        for row in printed.partitions('--under-min-isr-partitions').values()),
        'under_replicated_partitions': len(printed.partitions('--under-replicated-partitions')),
        'non_preferred_leader_partitions': sum(row['leader'] not in (None, row['replicas'][0]) for row in described.values()),
        'groups': len(table(printed.groups('--list', '--state'), 'GROUP'))}})


def compare_quorum(same, shown, printed):
    said = printed('MetadataQuorumCommand', 'describe', '--status')
    status = dict(line.split(':', 1) for line in said.splitlines() if ':' in line)
    quorum = shown('quorum')
    same.rows('quorum', {'': quorum}, {'': {'leader': int(status['LeaderId']), 'leader_epoch': int(status['LeaderEpoch']),
                                            'high_watermark': int(status['HighWatermark'])}})
    rows = table(printed('MetadataQuorumCommand', 'describe', '--replication'), 'NodeId')
    for kind in 'voters', 'observers':
        its = {int(row['NodeId']): row for row in rows if (row['Status'] == 'Observer') == (kind == 'observers')}
        nodes = by(quorum[kind], 'node')
        heard = {node for node, row in its.items() if row['LogEndOffset'] != '-1'}  # by this leader
        same.rows(kind, nodes, {node: {'log_end_offset': int(row['LogEndOffset']) if node in heard else None,
                                       'lag': int(row['Lag']) if node in heard else None} for node, row in its.items()})
        for node in heard & set(nodes):
            same.near('quorum %d, last fetch' % node, nodes[node]['last_fetch_ms'], int(its[node]['LastFetchTimestamp']))
            same.near('quorum %d, caught up' % node, nodes[node]['last_caught_up_ms'], int(its[node]['LastCaughtUpTimestamp']))


def assigned(word):
    """What the tools mean by "orders:0,2;pairs:1"."""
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
    groups = by(shown('groups'), 'group')
    same.rows('group', groups, {name: dict(states.get(name, {}), type=kind) for name, kind in types.items()})
    for name in set(groups) & set(types):
        rows = {m['member_id']: dict(m, partitions=sorted((p['topic'], p['partition']) for p in m['partitions'])) for m in groups[name]['members']}
        same.rows('member of %s,' % name, rows, members[name])
        same.rows('offset of %s,' % name, by(groups[name]['offsets'], 'topic', 'partition'), offsets[name])


def compare_messages(same, shown, printed):
    said = printed('consumer.ConsoleConsumer', '--topic', 'orders', '--partition', '0', '--offset', '5', '--max-messages', '16', *(
        word for name in ('offset', 'timestamp', 'key', 'headers') for word in ('--formatter-property', 'print.%s=true' % name)))
    rows = re.findall(r'^CreateTime:(\d+)\tOffset:(\d+)\t(\S+)\t(.*?)\t(.*)$', said, re.M)
    messages = by(shown('messages', 'orders:0', '5'), 'offset')
    for message in messages.values():
        message['headers'] = ','.join('%s:%s' % (h['key'], h['value']) for h in message['headers']) or 'NO_HEADERS'
    same.rows('message', messages, {int(offset): {'timestamp_ms': int(time_), 'key': None if key == 'null' else key, 'value': value, 'headers': headers}
                                    for time_, offset, headers, key, value in rows})


def compare(what, servers, tools):
    same, printed = Comparison(), Printed(tools, servers.bootstrap)
    for screen in compare_overview, compare_brokers, compare_topics, compare_partitions, compare_groups, compare_quorum, compare_messages:
        before, began = same.count, time.monotonic()
        screen(same, servers.console, printed)
        print('%s: %d of %s, %.1f s' % (what, same.count - before, screen.__name__.partition('_')[2], time.monotonic() - began), flush=True)
    return same.differences


def fill(servers, tools):
    """Known contents; returns the consumers that stay."""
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
    if apache.JARS:  # the Java client would commit every 5 s, whether there is something new or not
        tools('modern', 'consumer.group.ConsumerGroupCommand', *at, '--reset-offsets', '--group', 'modern', '--topic', 'orders', '--to-latest', '--execute')
        consumers.append(java('off', 'org.apache.kafka.tools.consumer.ConsoleConsumer', *at, '--topic', 'orders', '--group', 'modern', '--command-property',
                              'group.protocol=consumer', '--command-property', 'enable.auto.commit=false', stdout=subprocess.DEVNULL))
    return consumers


def settled(servers, members):
    """Every group has its members, and they have committed the end of all that is not empty."""
    groups = by(servers.console('groups') or [], 'group')
    return all(name in groups and len(groups[name]['members'] or []) == count and all(m['partitions'] for m in groups[name]['members']) and
               (count == 0 or groups[name]['state'] == 'Stable' and all(o['end_offset'] in (0, o['committed']) for o in groups[name]['offsets']))
               for name, count in members.items())


def shown_round():
    servers = (apache.ApacheCluster if apache.JARS else Cluster)(3, *SETTINGS)
    for broker in servers.brokers:
        broker.settings.append('broker.rack=floor-%d' % broker.node_id)
    servers.start()
    tools = Tools()
    consumers = fill(servers, tools)
    members = {'left': 0, 'readers': 2, **({'modern': 1} if apache.JARS else {})}
    try:
        servers.until('groups at the end', lambda: settled(servers, members))
        differences = compare('all there', servers, tools)
        servers.broker(3).stop()
        servers.bootstrap = ','.join(broker.address for broker in servers.brokers[:2])
        servers.until('fenced', lambda: by(servers.console('brokers'), 'broker')[3]['state'] == 'fenced')
        assert reassign(servers, 'moving', {0: [1, 3]}) == (0, [0])
        servers.until('groups at the end', lambda: settled(servers, members))
        differences += compare('one away', servers, tools)
    finally:
        for consumer in consumers:
            consumer.kill()
            consumer.wait()
    assert not differences, '\n'.join(differences)
    tools.close()
    if apache.JARS:
        servers.close()
    else:
        stop_all(servers)


if __name__ == '__main__':
    shown_round()
    print('OK')
