add_library(env_echo STATIC echo_server.c echo_client.c)
target_link_libraries(env_echo PUBLIC barnabas_flags env base)
add_library(env_suite STATIC io_contract_tests.c timer_and_job_tests.c file_io_tests.c
  network_tests.c echo_server_tests.c)
target_link_libraries(env_suite PUBLIC barnabas_flags env_echo env base PkgConfig::CMOCKA)

unit_test(test_env_sim SOURCES test_simulated_io.c USES env_suite simenv)
unit_test(test_simulated_crash_durability SOURCES test_simulated_crash_durability.c USES env_echo simenv)
unit_test(test_sim_disk SOURCES test_sim_disk.c USES simenv)
unit_test(test_sim_object_store SOURCES test_sim_object_store.c USES simenv)
unit_test(test_sim_net SOURCES test_sim_net.c USES simenv)
unit_test(test_env_real SOURCES test_real_io.c USES env_suite os)
unit_test(test_syscall_errors SOURCES test_syscall_errors.c USES os LINKS
  -Wl,--wrap=open,--wrap=pread,--wrap=pwritev,--wrap=fdatasync,--wrap=ftruncate)
