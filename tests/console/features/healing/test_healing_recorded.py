"""The recorded behaviour of this folder's commands; see tests/console/transcript.py."""


def test_healing(transcript):
    transcript.use_nodes(1)
    transcript.show('healing describe')
    transcript.change('healing pause', undo='')
    transcript.run('healing pause --format json', 'healing describe', 'healing pause --off --dry-run')
    transcript.change('healing resume')
    transcript.run(
        'healing accept rebuild 4',
        'healing accept rebalance --throttle 1MB',
        'healing accept everything',
        'healing cancel drain 1',
        'healing cancel drain x',
    )
    transcript.complete('healing accept ')


def test_goals(transcript):
    transcript.use_nodes(3)
    transcript.create_topic('orders', [1, 3])
    transcript.prepare('healing pause', 'broker drain 3 --no-wait')
    transcript.wait_until('healing cancel drain 3 --dry-run', '0 of 1 moves')
    transcript.take_changes()
    transcript.change('healing cancel drain 3')
