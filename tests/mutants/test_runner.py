"""Tests the mutant runner on a small CMake project, whose simulator fails on seed 2 without any mutant."""
import pathlib
import subprocess

import pytest

from tests.mutants import run

PROJECT = {
    'CMakeLists.txt': '''
        cmake_minimum_required(VERSION 4.4)
        project(example C)
        set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
        include_directories(.)
        add_library(rule STATIC broker/rule.c)
        foreach(name sim test_rule test_broken test_scenarios)
          add_executable(${name} ${name}.c)
          target_link_libraries(${name} rule)
        endforeach()''',
    'broker/rule.h': 'enum { LIMIT = 100 };\nint holds(int n);\n',
    'broker/rule.c': '#include "broker/rule.h"\nint holds(int n) { return n != 2 && n < /* a comment */ LIMIT; }\n',
    'tests/mutants/what-destroys-data.md': '# What destroys data\n\n| What | Where |\n|---|---|\n| **Logs** | |\n| A tail | `rule.c` |\n'
                                         '\n## Other\n\n| A head | `rule.c` |\n',
    'broker/unused.c': 'int unused;\n',
    'sim.c': r'''
        #include <stdio.h>
        #include <stdlib.h>
        #include <string.h>
        #include "broker/rule.h"
        int main(int argc, char **argv)
        {
            int seed = atoi(argv[argc - 1]);
            if (strcmp(argv[1], "--unknown") == 0) {
                return 2;
            }
            if (!holds(seed) || (strcmp(argv[1], "--strict") == 0 && seed == 4)) {
                printf("seed %d FAILED at 1 s: broken [checker.c]\n", seed);
                return 1;
            }
            return 0;
        }''',
    'test_rule.c': '#include <stdio.h>\n#include "broker/rule.h"\nint main(void) { return !holds(5) && puts("FAILED"); }\n',
    'test_scenarios.c': '#include <stdio.h>\n#include "broker/rule.h"\nint main(void) { return !holds(9) && puts("FAILED"); }\n',
    'test_broken.c': '#include <stdio.h>\n#include "broker/rule.h"\nint main(void) { return !holds(2) && puts("FAILED"); }\n',
}


def fails_from(seed):
    return f'--- broker/rule.c\n-n < LIMIT\n+n < {seed}\n'


@pytest.fixture(scope='module')
def root(tmp_path_factory):
    root = tmp_path_factory.mktemp('project')
    (root / 'tests/mutants').mkdir(parents=True)
    (root / 'broker').mkdir()
    for name, text in PROJECT.items():
        (root / name).write_text(text)
    subprocess.run(['cmake', '-G', 'Ninja', '-B', 'build'], cwd=root, check=True)
    subprocess.run(['ninja', '-C', 'build'], cwd=root, check=True)
    return root


@pytest.fixture
def hints(root):
    yield root / run.HINTS_FILE
    (root / run.HINTS_FILE).unlink(missing_ok=True)


@pytest.fixture
def judge(root, hints, capsys):
    def run_mutant(check, edit, *options):
        (root / 'tests/mutants/m.mutant').write_text(f'# {check}\n# A rule.\n{edit}')
        status = run.main(['--build', str(root / 'build'), *options], root)
        return status, capsys.readouterr().out
    return run_mutant


@pytest.mark.parametrize('check, edit, status, expected', [
    ('test: test_rule', fails_from(4), 0, 'caught by test_rule'),
    ('test: test_rule', '--- broker/rule.h\n-100\n+4\n', 0, 'caught by test_rule'),
    ('test: test_rule', fails_from(50), 1, 'no test caught it'),
    ('test: test_broken', fails_from(4), 1, 'test_broken fails without the mutant'),
    ('test: test_broken test_rule', fails_from(4), 0, 'caught by test_rule'),
    ('sim: --count 3', fails_from(4), 1, 'sim --seed 2 fails without the mutant'),
    ('sim:', fails_from(4), 0, 'caught by checker.c in sim --seed 4:'),
    ('sim: --strict', fails_from(4), 0, 'caught by checker.c in sim --strict --seed 5:'),
    ('sim: --seed 30', fails_from(4), 0, 'in sim --seed 30:'),
    ('sim:', fails_from(50), 0, '0 caught, 1 undecided, 0 failed'),
    ('sim: --unknown', fails_from(4), 1, 'without reporting a failed check'),
    ('sim:', fails_from('undeclared'), 1, 'undeclared'),
    ('sim:', '--- broker/unused.c\n-int\n+long\n', 1, 'is not built from'),
    ('sim:', '--- broker/rule.c\n-int\n+long\n', 1, 'matches 2 places'),
])
def test_outcome_in_a_sample(judge, check, edit, status, expected):
    actual, output = judge(check, edit, '--sample', '1')
    assert expected in output
    assert actual == status


@pytest.mark.parametrize('check, guards, status', [
    ('sim:', '', 0),
    ('test: test_rule', '', 1),
    ('test: test_rule', '# guards: A tail\n', 0),
    *[('test: test_rule', f'# guards: {cell}\n', 1) for cell in ['A head', 'What', '**Logs**']],
])
def test_a_test_mutant_names_a_row_of_what_destroys_data(root, check, guards, status):
    (root / 'tests/mutants/m.mutant').write_text(f'# {check}\n# A rule.\n{guards}{fails_from(4)}')
    assert run.main(['--check'], root) == status


@pytest.mark.parametrize('line, edit, status, expected', [
    ('Mutant: m', fails_from(8), 0, 'caught by area/story.txt'),
    ('Mutant: m', fails_from(50), 1, 'story.txt names it, but does not catch it'),
    ('Mutant: other', fails_from(8), 1, 'names the mutant other, which does not exist'),
    ('No mutant', fails_from(8), 1, 'needs a line "Mutant: NAME"'),
])
def test_a_scenario_fails_under_the_mutant_that_it_names(judge, root, line, edit, status, expected):
    scenario = root / 'tests/scenarios/area/story.txt'
    scenario.parent.mkdir(parents=True, exist_ok=True)
    scenario.write_text(f'A title\n\n{line}\n')
    actual, output = judge('sim:', edit, '--scenarios')
    scenario.unlink()
    assert expected in output
    assert actual == status


@pytest.mark.parametrize('text, seed', [
    ('m 60 checker.c\n', 60),
    ('m 3 checker.c\n', 4),  # Stale.
    ('m 2 checker.c\n', 4),  # It fails without the mutant.
    ('other 60 checker.c\n', 4),
    ('=======\nm 60 a crash\n', 60),
])
def test_a_hint_only_changes_the_order_of_seeds(judge, hints, text, seed):
    hints.write_text(text)
    status, output = judge('sim:', fails_from(4))
    assert status == 0
    assert f'caught by checker.c in sim --seed {seed}:' in output
    assert hints.read_text() == text


def test_record_updates_the_hints_and_not_the_mutant(judge, root, hints):
    other = root / 'tests/mutants/other.mutant'
    other.touch()
    hints.write_text('deleted 5 old.c\nm 2 old.c\nother 7 old.c\n')
    judge('sim:', fails_from(20), '--record', 'm')
    other.unlink()
    assert hints.read_text() == 'm 20 checker.c\nother 7 old.c\n'
    assert (root / 'tests/mutants/m.mutant').read_text() == '# sim:\n# A rule.\n' + fails_from(20)


def test_record_resumes_and_shares_results(judge, root, monkeypatch):
    (root / 'build' / run.PROGRESS_FILE).write_text('the digest of another simulator\n["a stale result", null]\n')
    seeds = []
    failure_of = run.failure_of
    monkeypatch.setattr(run, 'failure_of', lambda *call: seeds.append(int(call[1][-1])) or failure_of(*call))

    def search(edit, *options):
        seeds.clear()
        return judge('sim: --seed 3', edit, '--record', *options)[1]

    assert '1 undecided' in search(fails_from(30), '--seeds', '10')
    assert seeds == [*range(3, 13)]
    assert '1 caught' in search(fails_from(30))
    assert seeds == [*range(13, 31), 30]
    assert '1 caught' in search(fails_from(29))
    assert seeds == [30]
    assert 'stale' not in (root / 'build' / run.PROGRESS_FILE).read_text()


def test_sources_and_build_stay_unchanged(judge, root):
    def contents():
        return {path: path.read_bytes() for path in root.rglob('*') if path.is_file() and path.suffix != '.mutant'}

    before = contents()
    assert judge('sim:', fails_from(4))[0] == 0
    assert contents() == before


def test_samples_are_repeatable_and_reach_every_mutant():
    paths = [pathlib.Path(f'{number}.mutant') for number in range(50)]
    assert run.sample(paths, 5, 'commit') == run.sample(paths[::-1], 5, 'commit')
    assert len(run.sample(paths, 5, 'commit')) == 5
    assert {path for commit in range(100) for path in run.sample(paths, 5, commit)} == set(paths)
