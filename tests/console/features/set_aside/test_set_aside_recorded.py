"""The recorded behaviour of this folder's commands; see tests/console/transcript.py."""

import json


def test_set_aside(transcript):
    transcript.use_nodes(1, 'deleted.topic.retention.ms=86400000')
    transcript.create_topic('orders', [1])
    transcript.prepare('topic produce orders a b', 'topic delete orders --confirm orders')
    transcript.wait_until('set-aside list', 'orders')
    item = json.loads(transcript.attempt('set-aside list --format json').stdout)[0]['id']
    transcript.replacements |= {item: '<item>', item[:8]: '<item>'}
    transcript.masks.insert(0, (r'\.held[\w-]+', '.held'))
    transcript.show('set-aside list', keeps_numbers=False)
    transcript.show('set-aside consume ' + item)
    transcript.run('set-aside consume nothing', 'set-aside purge topic=nothing', 'set-aside purge colour=red')
    transcript.change('set-aside purge topic=orders --confirm orders')
