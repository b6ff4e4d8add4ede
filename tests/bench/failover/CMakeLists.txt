# The producer that failover.py runs. It is built with the tests, but ctest does not run it.
program(bench_producer SOURCES producer.c USES console_poller client wire base LINKS PkgConfig::LIBUV)
