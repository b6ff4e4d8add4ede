# This benchmark is built with the tests, but ctest does not run it. See tests/bench/README.md.
program(write_full_activity SOURCES write_full_activity.c USES history simenv wire base)
