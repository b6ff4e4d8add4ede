"""A cluster of real brokers that resembles production: 650 partitions in 60 topics with long names, 20 consumer groups,
and about 400 records per second of uneven, keyed traffic.

In a test:  cluster = RealisticCluster(); self.addCleanup(cluster.close); cluster.start()
By hand:    python3 -m tests.support.realistic_cluster_fixture [--brokers N] [--kafka]

BARNABAS_BUILD names the build directory, and TMPDIR the place for the data.
"""
import argparse
import signal
import sys

from tests.support.cluster import Cluster, wait_for
from tests.support.kafka_client import Conn
from tests.support.software import KAFKA, THIS_BUILD
from tests.support.workload_fixture import Workload

EVENTS = {
    'commerce.checkout': 'order-placed order-amended cart-updated cart-expired coupon-used',
    'commerce.payments': 'card-charged card-declined refund-issued payout-sent fraud-scored',
    'commerce.catalog': 'product-viewed price-changed product-added image-resized review-posted',
    'commerce.search': 'query-received result-clicked index-rebuilt filter-applied synonym-added',
    'commerce.invoices': 'invoice-sent invoice-paid credit-issued tax-computed reminder-due',
    'commerce.loyalty': 'points-earned points-spent tier-upgraded voucher-issued member-joined',
    'logistics.stock': 'item-reserved item-released count-adjusted reorder-placed goods-received',
    'logistics.parcels': 'label-printed hub-scanned van-loaded door-reached return-opened',
    'logistics.routing': 'route-planned driver-moved slot-booked delay-noticed depot-closed',
    'platform.accounts': 'user-created user-deleted login-failed token-issued email-changed',
    'platform.messages': 'email-queued email-opened push-queued sms-queued opt-out-saved',
    'platform.audit': 'access-granted access-revoked config-changed export-started key-rotated',
}
TOPICS = ['prod.eu-central-1.%s.%s.v2' % (domain, event) for domain, events in EVENTS.items() for event in events.split()]
PARTITION_COUNTS = dict(zip(TOPICS, [24, 24, 12, 12, 4] * 5 + [12, 12, 6, 6, 6] * 5 + [6] * 10))
PRODUCERS = ['checkout-api', 'payment-gateway', 'storefront-web', 'billing-batch', 'warehouse-scanner', 'platform-events']

# HOT_CLIENT writes HOT_RATE records per second to HOT_PARTITION, mostly with HOT_KEY. No other partition of TOPICS comes
# close, but the groups' commits add about as many to __consumer_offsets-0.
HOT_PARTITION, HOT_CLIENT, HOT_KEY, HOT_RATE = (TOPICS[10], 7), 'price-crawler', 'customer-4711', 120
# The other records are spread over the topics by Zipf's law. The last ten topics are idle.
BACKGROUND_RATE, ACTIVE_TOPICS = 280, TOPICS[:50]

# {group: its topics}. Groups that are not named below keep up, and commit every two seconds.
GROUPS = {'prod.eu-central-1.' + name: TOPICS[3 * i:3 * i + 3] for i, name in enumerate(
    'order-fulfilment cart-reminder fraud-detection recommendation-trainer review-moderation search-indexer invoice-generator '
    'tax-reporting loyalty-ledger voucher-mailer stock-projection purchasing-planner parcel-tracker route-optimizer depot-dashboard '
    'account-sync session-monitor message-dispatcher audit-archiver compliance-export'.split())}
# STALLED_GROUP never gets past the first record of STALLED_PARTITION, and so starts with a lag of STALLED_BACKLOG.
STALLED_GROUP, STALLED_PARTITION, STALLED_BACKLOG = 'prod.eu-central-1.invoice-generator', (TOPICS[20], 3), 150000
# {group: records per second that it reads from each partition}. These groups progress, but their lag grows.
SLOW_GROUPS = {'prod.eu-central-1.recommendation-trainer': 80, 'prod.eu-central-1.order-fulfilment': 2}
# This group is healthy, but commits every 30 seconds, as Kafka Streams does.
SLOW_COMMITTER = 'prod.eu-central-1.stock-projection'


def partitions_of(*topics):
    return [(topic, partition) for topic in topics for partition in range(PARTITION_COUNTS[topic])]


class RealisticCluster(Cluster):
    """Brokers in three racks, each also a controller. After start(), `workload` controls the clients and knows the true offsets."""

    def __init__(self, count=5, *settings, **options):
        self.replicas, self.workload = min(count, 3), None
        super().__init__(count, 'offsets.topic.num.partitions=5', 'offsets.topic.replication.factor=%d' % self.replicas,
                         'min.insync.replicas=%d' % min(count, 2), 'group.initial.rebalance.delay.ms=0',
                         'log.index.size.max.bytes=65536', *settings, **options)
        for i, broker in enumerate(self.brokers):
            broker.settings.append('broker.rack=eu-central-1' + 'abc'[i % 3])

    def start(self, lagging=True):
        """Returns when every group has committed. Without `lagging`, all groups keep up."""
        super().start()
        self.create_topics()
        self.workload = Workload({broker.node_id: broker.address for broker in self.brokers})
        if lagging:
            self.workload.append(*STALLED_PARTITION, STALLED_BACKLOG)
        self.start_producers()
        for i, (name, topics) in enumerate(GROUPS.items()):
            self.workload.add_group(name, partitions_of(*topics), members=3 - i % 3, max_rate=SLOW_GROUPS.get(name) if lagging else None,
                                    stuck=[STALLED_PARTITION] if lagging and name == STALLED_GROUP else [],
                                    commit_interval_s=30 if name == SLOW_COMMITTER else 2)
        wait_for('every group has committed', lambda: all(group.committed for group in self.workload.groups.values()), 180)
        return self

    def create_topics(self):
        with Conn(self.brokers[0].address, 120) as conn:
            def broker_count():
                return len(conn.call('Metadata', 4)['Brokers'])

            def in_sync_count():
                return sum(leader >= 0 and len(isr) == self.replicas for leader, isr in conn.partitions(*TOPICS).values())

            wait_for('all brokers are unfenced', lambda: broker_count() == len(self.brokers))
            for count in sorted(set(PARTITION_COUNTS.values())):
                errors = conn.create_topics([topic for topic in TOPICS if PARTITION_COUNTS[topic] == count], count, self.replicas)
                assert not any(errors.values()), errors
            wait_for('all partitions are in sync', lambda: in_sync_count() == sum(PARTITION_COUNTS.values()), 180)

    def start_producers(self):
        total_weight = sum(1 / (i + 1) for i in range(len(ACTIVE_TOPICS)))
        rates = {client_id: {} for client_id in PRODUCERS}
        for i, topic in enumerate(ACTIVE_TOPICS):
            rate = BACKGROUND_RATE / total_weight / (i + 1) / PARTITION_COUNTS[topic]
            client_id = PRODUCERS[[0, 1, 2, 2, 3, 3, 4, 4, 4, 5][i // 5]]
            rates[client_id].update(dict.fromkeys(partitions_of(topic), rate))
        for client_id in PRODUCERS:
            self.workload.add_producer(client_id, rates[client_id])
        self.workload.add_producer(HOT_CLIENT, {HOT_PARTITION: HOT_RATE}, hot_keys={HOT_PARTITION: HOT_KEY})

    def close(self):
        # The brokers stop first, so that no client waits for a frozen broker.
        super().close()
        if self.workload:
            self.workload.close()


def main():
    parser = argparse.ArgumentParser(description='Runs the realistic cluster until it is interrupted.')
    parser.add_argument('--brokers', type=int, default=5)
    parser.add_argument('--kafka', action='store_true', help='run Apache Kafka instead of Barnabas')
    options = parser.parse_args()
    for number in signal.SIGINT, signal.SIGTERM:
        signal.signal(number, lambda *_: sys.exit())
    cluster = RealisticCluster(options.brokers, software=KAFKA if options.kafka else THIS_BUILD)
    try:
        cluster.start()
        for broker in cluster.brokers:
            print('broker %d: pid %d, log %s' % (broker.node_id, broker.process.pid, broker.log_path))
        print('barnabas -b ' + cluster.bootstrap, flush=True)
        signal.pause()
    finally:
        cluster.close()


if __name__ == '__main__':
    main()
