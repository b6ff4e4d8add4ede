"""The recorded behaviour of this folder's commands; see tests/console/transcript.py."""


def test_records(transcript):
    transcript.use_nodes(1)
    transcript.create_topic('orders', [1], [1])
    transcript.create_topic('copies', [1], [1])
    transcript.masks += [
        (r'copies/[\w-]+', 'copies/<name>'),
        (r'\(\d+ B\)', '(# B)'),
    ]  # Sizes depend on the timestamps.
    transcript.run(
        'topic produce orders-0 --key 1 --header trace=a \'{"total": 5}\' --dry-run',
        'topic produce orders-0 --key 1 --header trace=a \'{"total": 5}\'',
        'topic produce orders-0 --key 2 --tombstone --format json',
    )
    transcript.run('topic produce orders-0 --key-separator =', stdin='3={"total": 70}\n4=text\n')
    transcript.run('topic produce orders-1 --input-format json', stdin='{"key": "5", "value": "five"}\n')
    transcript.run(
        'topic produce nothing a',
        'topic produce orders-7 a',
        'topic produce orders a --header h',
        'topic produce orders a --partitioner odd',
        'change list',
    )
    transcript.show('topic consume orders-0', 'topic tail orders-0 -2')
    for options in (
        '--format raw --columns key,value --key-separator :',
        '--key 3',
        '--value total --limit 1',
        '--header trace=a',
        '--from 1 --to 3',
        '--from -1',
        '--columns offset,value.total',
        '--from never',
        '--limit 0',
        '--follow --limit 1',
    ):
        transcript.run('topic consume orders-0 ' + options)
    transcript.run(
        'topic consume nothing',
        "topic consume 'ord*' --text five",
        'topic describe --schema orders-0 0',
        'topic describe --schema orders-0 0 --format json',
    )
    transcript.run(
        'topic copy orders-0 copies --dry-run',
        'topic copy orders-0 copies --keep-partitions --format json',
        'topic copy orders orders',
        'topic copy orders nothing',
        'topic consume copies-0',
    )
    transcript.run(
        'topic consume orders-0 --as-group readers --limit 2', 'topic consume orders-0 --as-group readers --limit 1'
    )
