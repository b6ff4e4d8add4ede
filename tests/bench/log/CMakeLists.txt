# These benchmarks are built with the tests, but ctest does not run them. See tests/bench/README.md.
program(bench_log SOURCES bench_log.c raw_disk_io.c USES test_rng log os env wire base)
program(bench_sync_methods SOURCES bench_sync_methods.c raw_disk_io.c USES test_rng base)
