# These benchmarks are built with the tests, but ctest does not run them. See tests/bench/README.md.
program(bench_placement SOURCES bench_placement.c ../../unit/placement/cluster_fixture.c USES placement test_rng base)
program(bench_healing_loop
  SOURCES bench_healing_loop.c ../../unit/placement/cluster_fixture.c ../../unit/metadata/record_builders.c
  USES controller metadata simenv test_rng wire base)
