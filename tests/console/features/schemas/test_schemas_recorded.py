"""The recorded behaviour of this folder's commands; see tests/console/transcript.py."""

from tests.console.mock_registry import MockRegistry
from tests.support import resources


def use_registry(transcript):
    registry = resources.register(MockRegistry())

    def take_changes():
        requests, registry.requests = registry.requests, []
        return [request for request in requests if not request.startswith('GET')]

    transcript.services.append(take_changes)
    transcript.replacements[registry.url] = 'http://registry:8081'
    transcript.configure({'schema.registry.url': registry.url})


def test_schemas(transcript):
    use_registry(transcript.use_nodes(1))
    transcript.create_topic('orders', [1])
    for name, fields in (
        ('first', {'total': 'int'}),
        ('second', {'total': 'int', 'note': 'string'}),
        ('wrong', {'total': 'string'}),
    ):
        transcript.write(
            name + '.avsc',
            {
                'type': 'record',
                'name': 'Order',
                'fields': [{'name': key, 'type': kind} for key, kind in fields.items()],
            },
        )
    transcript.change('schema create orders-value first.avsc', undo='')
    transcript.run(
        'schema check orders-value second.avsc',
        'schema check orders-value wrong.avsc --format json',
        'schema create orders-value wrong.avsc',
        'schema create orders-value second.avsc --format json',
        'schema create x missing.avsc',
    )
    transcript.change('schema alter orders-value FULL', undo='')
    transcript.show(
        'schema list',
        'schema describe orders-value',
        'schema describe orders-value --text',
        'schema describe orders-value --diff',
    )
    transcript.run(
        'schema alter orders-value LOOSE',
        'schema describe nothing',
        'schema describe --text orders-value 1 --format raw',
        'schema describe --diff orders-value 1 9',
    )
    transcript.run(
        'topic produce orders \'{"total": 1, "note": "a"}\' --value-schema latest',
        'topic produce orders {} --value-schema latest',
        'topic consume orders --no-decode',
    )
