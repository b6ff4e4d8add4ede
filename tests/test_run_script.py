"""Tests the parts of tests/run.sh: the selection of slow tests, their deferral, and the summary."""
import os
import re
import subprocess
import sys

import pytest

from tests import ci_selection, summary
from tests.support.programs import ROOT

FILES = ['tests/integration/test_%s.py' % name for name in ('sasl', 'inspect', 'setup', 'prometheus', 'tls', 'jks')]


def test_every_module_names_its_slow_tests():
    modules = {str(path.relative_to(ROOT)) for part in ('broker', 'common', 'console') for path in (ROOT / part).iterdir()
               if any(path.glob('**/*.c'))}
    assert modules - set(ci_selection.TESTS_BY_SOURCE) == {'console/features'}
    files = ci_selection.slow_files(ROOT)
    for source, names in ci_selection.TESTS_BY_SOURCE.items():
        assert (ROOT / source).exists()
        assert [name for name in names.split() if len(ci_selection.files_named(name, files)) != 1] == [], source


def test_changed_modules_and_files_come_first():
    rows = ci_selection.select(FILES, ['broker/inspect/dump_file.c', 'broker/setup_notes.md', FILES[0]], 'base')
    assert [kind for kind, _ in rows] == ['changed'] * 2 + ['rotating'] * 4
    assert {path for _, path in rows[:2]} == set(FILES[:2])


def test_a_feature_selects_the_tests_in_its_folder():
    files = ['tests/console/features/groups/test_a.py', 'tests/console/features/topics/test_b.py']
    assert ci_selection.select(files, ['console/features/topics/topics.c'], 'base') == [('changed', files[1]), ('rotating', files[0])]


def test_every_file_comes_first_for_some_base():
    assert {ci_selection.select(FILES, [], str(base))[0][1] for base in range(100)} == set(FILES)


def test_a_change_is_the_recent_commits_and_the_working_tree(tmp_path, monkeypatch):
    if not ci_selection.git(tmp_path, '--version'):
        pytest.skip('needs git')
    monkeypatch.delenv('BARNABAS_BASE', raising=False)
    assert ci_selection.find_base(tmp_path) == ''
    ci_selection.git(tmp_path, 'init')
    for hour, name in (1, 'first'), (2, 'landed'), (10, 'earlier'), (12, 'latest'):
        monkeypatch.setenv('GIT_COMMITTER_DATE', '2026-01-01T%02d:00:00Z' % hour)
        (tmp_path / name).write_text(name)
        ci_selection.git(tmp_path, 'add', name)
        ci_selection.git(tmp_path, '-c', 'user.name=Test', '-c', 'user.email=test@example.org', 'commit', '-m', name)
    (tmp_path / 'untracked').touch()

    def changed():
        return ci_selection.changed_paths(tmp_path, ci_selection.find_base(tmp_path))
    assert changed() == ['earlier', 'latest', 'untracked']
    ci_selection.git(tmp_path, 'branch', 'upstream', 'HEAD~3')
    ci_selection.git(tmp_path, 'branch', '--set-upstream-to', 'upstream')
    assert changed() == ['earlier', 'landed', 'latest', 'untracked']
    monkeypatch.setenv('BARNABAS_BASE', 'HEAD~1')
    assert changed() == ['latest', 'untracked']
    monkeypatch.setenv('BARNABAS_BASE', 'misspelt')
    with pytest.raises(SystemExit, match='BARNABAS_BASE is misspelt'):
        changed()


def test_a_deferred_test_is_neither_a_pass_nor_a_failure(tmp_path):
    path = 'tests/sim/test_compare_builds.py'
    subprocess.run([sys.executable, '-m', 'pytest', path, '--start-within', '0', '--junitxml', tmp_path / 'pytest.xml'],
                   cwd=ROOT, env=dict(os.environ, CI='true', PYTEST_ADDOPTS=''), check=True, stdout=subprocess.DEVNULL)
    (tmp_path / 'steps').write_text('0 1 selected_slow_tests\n')
    (tmp_path / 'selection').write_text('changed %s\n' % path)
    lines, passed = summary.summarize(tmp_path, 1)
    assert passed and path in lines[-2]
    assert re.fullmatch(r'Passed in 1 s: 0 tests passed, 0 failed, 0 skipped, [1-9]\d* left for --all; 1 of 1 steps passed', lines[-1])


def test_the_totals_count_the_outcomes_of_ctest(tmp_path):
    (tmp_path / 'CTestTestfile.cmake').write_text('''
        add_test(passes true)
        add_test(fails false)
        add_test(is_not_built ./missing)
        add_test(skips sh -c "exit 77")
        set_tests_properties(skips PROPERTIES SKIP_RETURN_CODE 77)''')
    subprocess.run(['ctest', '--output-junit', tmp_path / 'ctest.xml'], cwd=tmp_path, capture_output=True)
    (tmp_path / 'steps').write_text('0 3 build dev\n8 2 run_ctest dev\n')
    lines, passed = summary.summarize(tmp_path, 5)
    assert not passed
    assert lines[-4:] == ['Failed test: fails', 'Failed test: is_not_built', 'Failed step: run_ctest dev',
                          'FAILED in 5 s: 1 tests passed, 2 failed, 1 skipped; 1 of 2 steps passed']


def test_a_failed_step_without_tests_fails_the_run(tmp_path):
    (tmp_path / 'steps').write_text('1 3 build dev\n')
    assert not summary.summarize(tmp_path, 3)[1]
