"""The recorded behaviour of this folder's commands; see tests/console/transcript.py."""


def test_mirror(transcript):
    source = transcript.new_nodes(1, label='source').start()
    transcript.use_cluster(source)
    transcript.create_topic('orders', [1], settings=['retention.ms=86400000'])
    transcript.prepare('topic produce orders a b c')
    transcript.use_nodes(1)
    option = '--source ' + source.bootstrap
    transcript.run(
        f'mirror run orders {option} --dry-run',
        f'mirror run {option} --dry-run --format json',
        'mirror run orders',
        f'mirror run nothing {option} --dry-run',
        f'mirror promote orders {option} --dry-run',
    )
    transcript.create_topic('copy', [1], settings=['mirror.source=source-cluster/AAAAAAAAAAAAAAAAAAAAAQ'])
    transcript.show('mirror list')
    transcript.run('mirror failover nothing', 'mirror failover copy', 'topic produce copy a')
    transcript.change('mirror failover copy --confirm copy', undo='')
