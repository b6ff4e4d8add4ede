"""The recorded behaviour of this folder's commands; see tests/console/transcript.py."""


def test_planned_outages(transcript):
    transcript.use_nodes(3)
    transcript.create_topic('orders', [1, 2], [2, 3], settings=['min.insync.replicas=1'])
    transcript.run(
        'cluster restart --dry-run',
        "cluster restart --exec 'true {id}' --allow-outage --dry-run",
        "cluster restart --exec 'true {id}' --broker 2 --dry-run --format json",
        "cluster restart --exec 'true {colour}' --dry-run",
        'cluster restart --rack z --dry-run',
        'cluster continue-restart 2 --dry-run',
        'cluster end-outage 2',
        'cluster end-outage two',
        'broker retire 3 --dry-run',
        'broker retire 3 --dry-run --format json',
        'broker retire 1 --dry-run',
        'broker retire 3',
        'broker retire 9',
    )
