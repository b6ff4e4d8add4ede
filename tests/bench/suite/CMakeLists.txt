# The programs that tests/bench/run.sh uses. They are built with the tests, but ctest does not run them.
pkg_check_modules(RDKAFKA REQUIRED IMPORTED_TARGET rdkafka)
find_package(Threads REQUIRED)
program(bench_client SOURCES client.c USES test_rng base LINKS PkgConfig::RDKAFKA)
program(bench_floor SOURCES floor.c USES wire base LINKS Threads::Threads)
