# The programs that `tests/bench/run.sh cloud`, `secured` and `capacity` use. They are built with the tests, but ctest does not run them.
program(bench_load SOURCES load.c load_connection.c load_requests.c USES test_rng sasl_client wire base LINKS PkgConfig::OPENSSL)
program(bench_delay_proxy SOURCES delay_proxy.c USES base)
# Only the benchmark needs libfuse, so only its script installs it.
pkg_check_modules(FUSE QUIET IMPORTED_TARGET fuse3)
if(FUSE_FOUND)
  program(bench_device_model SOURCES device_model.c USES base LINKS PkgConfig::FUSE)
endif()
