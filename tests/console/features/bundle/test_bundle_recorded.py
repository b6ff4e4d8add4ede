"""The recorded behaviour of this folder's commands; see tests/console/transcript.py."""

import tarfile

import pytest


@pytest.mark.all_features  # The bundle has a listing of each feature.
def test_bundle(transcript):
    transcript.use_nodes(1)
    transcript.create_topic('orders', [1])
    transcript.masks.append((r'(?m)^\[\d+/\d+\].*\n', ''))  # The parts finish in any order.
    transcript.run('cluster bundle bundle.tar.gz', 'cluster bundle missing/bundle.tar.gz', keeps_numbers=False)
    with tarfile.open(transcript.folder / 'bundle.tar.gz') as archive:
        transcript.lines += sorted(name.partition('/')[2] for name in archive.getnames())
