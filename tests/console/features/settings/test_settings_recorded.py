"""The recorded behaviour of this folder's commands; see tests/console/transcript.py."""


def test_settings_on_kafka(transcript):
    transcript.use_mock(brokers=1, topics=[{'name': 'orders', 'replicas': 1}], groups=[])
    transcript.show('cluster describe --config', 'topic describe orders --config', 'broker describe 1 --config')


def test_setting_changes(transcript):
    transcript.use_nodes(1)
    transcript.create_topic('orders', [1], settings=['segment.bytes=2000000'])
    transcript.create_topic('orders.old', [1])
    transcript.change('topic alter orders retention.ms=14d segment.bytes', undo='--confirm orders')
    transcript.run(
        'topic alter orders retention.ms=1h',
        'topic alter orders retention.ms=soon',
        'topic alter orders retention=1',
        'topic alter nothing retention.ms=1d',
        "topic alter 'orders*' retention.ms=30d --format json",
    )
    transcript.run('topic describe orders --config')
    transcript.change('cluster alter message.max.bytes=2MiB', undo='')
    transcript.change('broker alter 1 message.max.bytes=4MiB', undo='')
    transcript.run('broker alter 1 node.id=2', 'broker alter 9 message.max.bytes=1', 'broker alter 1 --loggers LOUD')
    transcript.change('broker alter 1 --loggers WARN', undo='')
    transcript.show('broker describe 1 --loggers', 'cluster describe --features')
    transcript.change('group alter billing consumer.session.timeout.ms=60s')
    transcript.run('group describe billing --config', 'change undo last')
    transcript.change('cluster alter --downgrade-feature share.version=0 --confirm cluster')
    transcript.change('cluster alter --upgrade-feature share.version=1', undo='--confirm cluster')
    transcript.run(
        'cluster alter --upgrade-feature share.version=99',
        'cluster alter --upgrade-feature share.version',
        'cluster alter --downgrade-feature group.version=0',
    )
    transcript.change('subscription alter senders metrics=org.apache.kafka.producer. interval.ms=60000')
    transcript.show('subscription list')
    transcript.run('subscription alter senders colour=red', 'change undo last', 'subscription list')
