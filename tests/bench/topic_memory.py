"""Measures the figures of broker/metadata/topic_memory.c: BARNABAS_BUILD=build/release python3 -m tests.bench.topic_memory

Node 1 is the controller and leads every partition, node 2 follows, and node 3 has only the metadata.
"""
import contextlib
import re
import time

from tests.support.cluster import KAFKA_TIMEOUTS, Cluster, read


def resident_bytes(cluster):
    time.sleep(5)
    return [1024 * int(re.search(r'RssAnon:\s*(\d+)', read('/proc/%d/status' % cluster.broker(n).process.pid))[1]) for n in (1, 2, 3)]


def create(cluster, prefix, requests, topics, partitions):
    assignments = [dict(PartitionIndex=index, BrokerIds=[1, 2]) for index in range(partitions)]
    with cluster.broker(1).connect() as conn:
        for request in range(requests):
            response = conn.call('CreateTopics', 4, TimeoutMs=60000, Topics=[
                dict(Name='%s%d-%d' % (prefix, request, topic), NumPartitions=-1, ReplicationFactor=-1, Assignments=assignments)
                for topic in range(topics)])
            assert not any(topic['ErrorCode'] for topic in response['Topics'])
    return requests * topics * partitions


def write(cluster):
    for topic in range(6):
        cluster.kcat('-P', '-t', 'a%d-0' % topic, '-K:', data=b''.join(b'%d:x\n' % key for key in range(2500)))
    return 3000


def main():
    with contextlib.closing(Cluster(3, *KAFKA_TIMEOUTS, 'log.batch.cache.bytes=0', controllers=1)) as cluster:
        create(cluster.start(), 'warm', 4, 1, 500)
        before = resident_bytes(cluster)
        for name, step, *arguments in (('a partition', create, 'a', 12, 1, 500), ('a topic of one partition', create, 'b' * 10, 40, 100, 1),
                                       ('the same with a long name', create, 'c' * 240, 30, 100, 1), ("a partition's first write", write)):
            count = step(cluster, *arguments)
            after = resident_bytes(cluster)
            print('Bytes on each node for %s:' % name, *((new - old) // count for new, old in zip(after, before)))
            before = after


if __name__ == '__main__':
    main()
