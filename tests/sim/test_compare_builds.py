"""Tests that the comparison of simulator builds can fail, with shell scripts in place of the programs."""
import pytest

from tests.sim import compare_builds

RUN = 'echo "seed 1: 5 events, hash 01"'


@pytest.mark.parametrize('scripts, status', [
    ([RUN, RUN], 0),
    ([RUN, RUN, RUN.replace('01', '02')], 1),
    ([RUN, f'{RUN}; exit 1'], 1),
    (['true', 'true'], 1),
], ids=['identical', 'third-differs', 'run-fails', 'no-hash'])
def test_exit_status(tmp_path, scripts, status):
    programs = [tmp_path / f'sim{i}' for i in range(len(scripts))]
    for program, script in zip(programs, scripts):
        program.write_text(f'#!/bin/sh\n{script}\n')
        program.chmod(0o755)
    assert compare_builds.main([str(program) for program in programs]) == status
