# These benchmarks are built with the tests, but ctest does not run them. See tests/bench/README.md.
program(bench_placement SOURCES bench_placement.c ../../unit/placement/cluster_fixture.c USES placement test_rng base)
