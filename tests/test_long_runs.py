"""The parts of tests/long.sh that run C programs and scripts. That script makes the builds and describes the variables."""
import os
import re
import shutil
import subprocess
import tempfile

import pytest

from tests.support.programs import BUILD, ROOT, built
from tests.support.variants import LONG_SEED

pytestmark = pytest.mark.long

SIM = built('tests/sim/sim')
ASAN_BUILD, CLANG_BUILD = ROOT / 'build/asan', ROOT / 'build/clang'
SIM_SEEDS = int(os.environ.get('SIM_SEEDS') or 20000)
FUZZ_SECONDS = int(os.environ.get('FUZZ_SECONDS') or 600)
FUZZERS = sorted(path.stem for path in (ROOT / 'tests/fuzz').rglob('fuzz_*.c'))
MIN_INPUTS_PER_CPU_SECOND = 100
# The minimum for the fuzzers whose input drives a whole broker, log, console or TLS handshake: about a third of their measured rate.
LARGE_FUZZERS = {'fuzz_adopt': 7, 'fuzz_block_principal': 25, 'fuzz_console_responses': 6, 'fuzz_handler_sequences': 3,
                 'fuzz_handlers': 200, 'fuzz_ini': 15, 'fuzz_login': 200, 'fuzz_metrics_tls': 50,
                 'fuzz_log_recover': 60, 'fuzz_policies': 25, 'fuzz_relay': 25, 'fuzz_restore': 12, 'fuzz_self_healing': 5,
                 'fuzz_shared_entries': 12, 'fuzz_undelete': 12}
# The number of seeds for each mode of the simulator.
SIM_MODES = {'--phases': SIM_SEEDS, '--quorum': SIM_SEEDS // 3, '--hung-disk': SIM_SEEDS // 10,
             '--tiering': SIM_SEEDS * 3 // 20, '--producer-expiry': SIM_SEEDS // 30, '--growth': SIM_SEEDS // 15,
             '--group-resets': SIM_SEEDS // 5, '--shared-entries': SIM_SEEDS // 20,
             **{'--link-faults --servers %d' % servers: SIM_SEEDS // 100 + 11 for servers in (3, 5, 6)}}


def run(*command, **options):
    subprocess.run(list(map(str, command)), cwd=ROOT, check=True, **options)


def minimize_corpus(name, corpus, options):
    """Each run adds to the corpus, whose replay would eventually take all of the time."""
    with tempfile.TemporaryDirectory() as minimized:
        run(built('tests/fuzz/' + name), '-merge=1', *options, minimized, corpus)
        shutil.rmtree(corpus)
        shutil.copytree(minimized, corpus)


@pytest.mark.fuzz
@pytest.mark.parametrize('name', FUZZERS)
def test_fuzzer(name):
    corpus, found, log = BUILD / 'corpus' / name, BUILD / 'found', BUILD / (name + '.log')
    corpus.mkdir(parents=True, exist_ok=True)
    found.mkdir(exist_ok=True)
    print('The output is in', log)
    # The entropic schedule takes quadratic time in the covered edges. With hit counts, nearly every input would join the corpus.
    options = ['-entropic=0', '-use_counters=0'] if name in LARGE_FUZZERS else []
    if name == 'fuzz_handlers':
        options.append('-shrink=1')  # Short inputs then take the place of the long seeds.
    environment = dict(os.environ, FUZZ_STEPS=str(found / (name + '-steps')))
    before = os.times()
    with open(log, 'w') as output:
        run(built('tests/fuzz/' + name), '-max_total_time=%d' % FUZZ_SECONDS, '-print_final_stats=1', '-rss_limit_mb=1024', '-timeout=60',
            *options, '-artifact_prefix=%s/%s-' % (found, name), corpus, *ROOT.glob('tests/fuzz/corpus/' + name), stdout=output, stderr=output,
            env=environment)
    after = os.times()
    cpu_seconds = after.children_user + after.children_system - before.children_user - before.children_system
    replayed, executed = map(int, re.findall(rb'^#(\d+)\t(?:INITED|DONE)', log.read_bytes(), re.MULTILINE))
    minimum = LARGE_FUZZERS.get(name, MIN_INPUTS_PER_CPU_SECOND)
    print('%s ran %d inputs in %.0f CPU seconds' % (name, executed, cpu_seconds))
    assert executed >= minimum * cpu_seconds, '%s ran fewer than %d inputs per CPU second; profile it with perf' % (name, minimum)
    assert executed > replayed, '%s only replayed its corpus; raise FUZZ_SECONDS or remove %s' % (name, corpus)
    if replayed > executed / 4:
        minimize_corpus(name, corpus, options)


@pytest.mark.fuzz
def test_request_sequences_with_new_seeds():
    """These sequences are longer than those of fuzz_handler_sequences, and change more fields at once."""
    run(built('tests/broker/test_request_sequences'), LONG_SEED, FUZZ_SECONDS)


@pytest.mark.sim
@pytest.mark.parametrize('mode', SIM_MODES)
def test_simulator(mode):
    run('tests/sim/run_seeds.sh', SIM, LONG_SEED, SIM_MODES[mode], *mode.split())


@pytest.mark.sim
def test_both_compilers_give_the_same_runs():
    run('tests/sim/compare_builds.py', '--count', 5, SIM, CLANG_BUILD / 'tests/sim/sim')


@pytest.mark.sim
def test_console_verdicts():
    run(built('tests/console/simulation/test_console_verdicts'), 1, 1000)


@pytest.mark.mutants
def test_every_mutant_is_caught():
    run('tests/mutants/run.py', '--build', BUILD)


@pytest.mark.exhaustive
def test_exhaustive_tests_under_sanitizers():
    run('ctest', '--test-dir', ASAN_BUILD, '--output-on-failure', '--no-tests=error', '-j', len(os.sched_getaffinity(0)), '-L', 'exhaustive')


@pytest.mark.exhaustive
@pytest.mark.parametrize('options', ['--count 100', '--quorum --count 200'])
def test_simulator_under_sanitizers(options):
    run(ASAN_BUILD / 'tests/sim/sim', '--seed', LONG_SEED, *options.split())


@pytest.mark.exhaustive
def test_growth_of_instruction_counts():
    run(built('tests/broker/test_request_work'))


@pytest.mark.clang
def test_build_with_clang():
    run('tests/lint/compiler_warnings.sh', 'clang')


@pytest.mark.power
def test_power_failures_of_a_cluster():
    run(SIM, '--seed', LONG_SEED, '--count', 2000, '--blackouts', 200, '--acked', 1000000)


@pytest.mark.damage
@pytest.mark.parametrize('program, flips', [('unit/log/test_log_corruption', '10000'), ('broker/test_corrupt_startup_files', '1')])
def test_truncations_and_flipped_bits(program, flips):
    run(built('tests/' + program), env=dict(os.environ, LOG_FLIPS=flips))


@pytest.mark.image
@pytest.mark.root
def test_container_image():
    run('tests/service/image.sh')


@pytest.mark.kubernetes
@pytest.mark.root
def test_helm_chart_on_kubelets():
    run('tests/service/kubernetes.sh', built('.'))


@pytest.mark.testcontainers
@pytest.mark.root
def test_testcontainers_recipes():
    run('tests/service/testcontainers.sh', built('.'))


@pytest.mark.arm64
@pytest.mark.root
def test_arm64():
    run('tests/service/arm64.sh')


@pytest.mark.debian
@pytest.mark.root
@pytest.mark.parametrize('release', ['bookworm', 'trixie'])
def test_fresh_debian(release):
    run('tests/service/fresh_debian.sh', release)


@pytest.mark.debian
@pytest.mark.needs('micromamba')
def test_oldest_libraries():
    run('tests/service/oldest_libraries.sh')
