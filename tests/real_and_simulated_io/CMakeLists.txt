add_library(env_echo STATIC echo_server.c echo_client.c)
target_link_libraries(env_echo PUBLIC barnabas_flags env base)
add_library(env_suite STATIC io_contract_tests.c timer_and_job_tests.c file_io_tests.c
  network_tests.c echo_server_tests.c)
target_link_libraries(env_suite PUBLIC barnabas_flags env_echo env base PkgConfig::CMOCKA)

unit_tests(test_syscall_errors TESTS test_syscall_errors USES os
  LINKS -Wl,--wrap=open,--wrap=pread,--wrap=pwritev,--wrap=fdatasync,--wrap=ftruncate)
unit_tests(io_tests USES env_suite env_echo os simenv)
