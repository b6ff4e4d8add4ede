"""Measures the broker CPU time that 10,000 ACLs add to a produce request.

    python3 -m tests.bench.acl_overhead [BARNABASD [PAIRS [REQUESTS]]]

Two brokers take turns serving REQUESTS (default 200) produce requests, PAIRS times (default 500). One has no authorizer.
On the other the producer is not a super user, and the ACLs are literal, prefixed, wildcard and CIDR rules, half of which
cover its topic. Each request has one 100-byte record and is not synced, which makes the overhead as large as possible.
"""
import os
import statistics
import struct
import sys

from tests.bench import broker_helpers as helpers
from tests.support.kafka_client import Conn, text
from tests.support.programs import BARNABASD
from tests.support.record_batch_builder import batch

TOPIC = 'team-1234.orders'
NO_SYNC = 'log.flush.interval.messages=9223372036854775807'
AUTHORIZER = ('authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer', 'allow.everyone.if.no.acl.found=true')
LITERAL, PREFIXED, WRITE, ALLOW, TOPIC_AUTHORIZATION_FAILED = 3, 4, 4, 3, 29
PRODUCE = struct.pack('>hhii', -1, 1, 30000, 1) + text(TOPIC) + struct.pack('>iii', 1, 0, len(batch(1, 100))) + batch(1, 100)


def create_acls(conn, acls):
    response = conn.request(30, 1, struct.pack('>i', len(acls)) + b''.join(
        b'\2' + text(name) + bytes([pattern]) + text('User:' + user) + text(host) + bytes([WRITE, ALLOW]) for name, pattern, user, host in acls))
    for _ in range(response.take('ii')[1]):
        error, message = response.take('h'), response.text()
        if error:
            sys.exit('cannot create an ACL: ' + message)


def produce(conn):
    response = conn.request(0, 3, PRODUCE)
    return response.take('ih%dsiih' % len(TOPIC))[-1]


def microseconds_per_request(process, conn, count):
    usage = helpers.Usage(process.pid)
    before = usage.now()[0]
    if any(produce(conn) for _ in range(count)):
        sys.exit('a produce request failed')
    return (usage.now()[0] - before) * 1e6 / count


def main():
    if len(sys.argv) > 4 or '--help' in sys.argv:
        sys.exit(__doc__)
    binary, pairs, count = sys.argv[1:] + [BARNABASD, 500, 200][len(sys.argv) - 1:]
    # The brokers inherit one CPU, because the placement of their threads affects the cost more than ACLs do.
    os.sched_setaffinity(0, [max(os.sched_getaffinity(0))])
    with helpers.broker(binary, NO_SYNC) as plain, helpers.broker(binary, NO_SYNC, *AUTHORIZER) as secured:
        brokers = [(process, Conn(address)) for process, address, _ in (plain, secured)]
        for _, conn in brokers:
            conn.create_topic(TOPIC, 1, 1)
        conn = brokers[1][1]
        create_acls(conn, [acl for i in range(2500) for acl in (
            ('team-%d.events' % i, LITERAL, 'ANONYMOUS', '*'), ('team-%d.' % i, PREFIXED, 'user%d' % i, '*'),
            (TOPIC, LITERAL, 'user%d' % i, '10.0.0.0/8'), ('*', LITERAL, 'user%d' % i, '*'))])
        if produce(conn) != TOPIC_AUTHORIZATION_FAILED:
            sys.exit('the ACLs are not enforced')
        create_acls(conn, [('team-', PREFIXED, 'ANONYMOUS', '127.0.0.0/8')])
        runs = [[microseconds_per_request(*broker, int(count)) for broker in brokers] for _ in range(int(pairs))]
    print('CPU per request: %.2f us without an authorizer, %.2f us with 10,000 ACLs' % tuple(map(statistics.median, zip(*runs))))
    print('paired ratio: lower quartile %.3f, median %.3f, upper quartile %.3f' % tuple(statistics.quantiles(b / a for a, b in runs)))


if __name__ == '__main__':
    main()
