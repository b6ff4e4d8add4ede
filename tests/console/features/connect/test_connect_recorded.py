"""The recorded behaviour of this folder's commands; see tests/console/transcript.py."""

import json

from tests.support import resources
from tests.support.mock_connect import BROKEN, SINK, SOURCE, MockConnect


def use_connect(transcript):
    connect = resources.register(MockConnect(cluster_id='castle'))

    def take_changes():
        changes, connect.requests = connect.changes(), []
        return sorted(f'{method} {path} {json.dumps(body)}' for method, path, body in changes)

    connect.add('archive', SINK, topics='orders', **{'connection.password': 'secret'})
    connect.commit('archive', 'orders', 0, 3)
    connect.add('numbers', SOURCE, topic='payments')
    connect.add('broken', SINK, topics='payments', **BROKEN)
    transcript.services.append(take_changes)
    transcript.replacements[connect.worker] = '127.0.0.1:18083'
    transcript.configure({'connect.url': connect.url})


def test_connectors(transcript):
    transcript.use_mock()
    transcript.run('connector list', 'connector pause archive')
    use_connect(transcript)
    transcript.show(
        'connector list',
        'connector list --plugins',
        'connector describe broken',
        'connector describe archive --offsets',
    )
    transcript.run(
        'connector list orders',
        'connector describe archive',
        'connector describe nothing',
        'cluster check',
        'cluster check --format json',
        'cluster describe --format json',
    )


def test_connector_states(transcript):
    use_connect(transcript.use_mock())
    transcript.change("connector restart '*' failed")
    transcript.run(
        'connector restart numbers 0',
        'connector restart numbers 7',
        'connector pause nothing',
        'connector reset numbers --all',
    )
    transcript.change('connector pause archive numbers', undo='')


def test_connector_offsets(transcript):
    use_connect(transcript.use_mock())
    transcript.change('connector stop archive')
    transcript.change('connector reset archive orders-0=42', undo='')
    transcript.change('connector reset archive --all', undo='')
    transcript.change('connector resume archive', undo='')


def test_connector_settings(transcript):
    use_connect(transcript.use_mock())
    transcript.change('connector alter numbers rows=20 connection.password=secret', undo='')
    transcript.write('new.json', {'name': 'new', 'config': {'connector.class': SOURCE, 'topic': 'orders'}})
    transcript.change('connector create @new.json initial_state=STOPPED', undo='')
    transcript.run(
        'connector create other tasks.max=1', 'connector alter numbers rows=many', 'connector delete archive'
    )
    transcript.change('connector delete numbers --confirm numbers', undo='')
    transcript.complete_from_cluster('connector pause ', 'archive broken')
