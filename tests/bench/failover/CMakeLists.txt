# Built with the tests, run by hand: failover.py BUILD_DIR.
program(bench_producer SOURCES producer.c USES console_cluster client wire base LINKS PkgConfig::LIBUV)
