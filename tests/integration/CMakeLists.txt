# Each test_*.py script starts real brokers and drives them with Python's standard library and kcat.
file(GLOB scripts RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS test_*.py)
foreach(script ${scripts})
  get_filename_component(name ${script} NAME_WE)
  string(REPLACE "test_" "integration_" name ${name})
  add_test(NAME ${name} COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${script} -v)
  set_tests_properties(${name} PROPERTIES TIMEOUT 300 COST 20 SKIP_RETURN_CODE 77
    ENVIRONMENT "BROKEN_DISK_LIBRARY=${CMAKE_CURRENT_BINARY_DIR}/libdisk_failure_injector.so;SEQUENCE_PRODUCER=${CMAKE_CURRENT_BINARY_DIR}/sequence_producer;HISTORY_PRODUCER=${CMAKE_CURRENT_BINARY_DIR}/history_producer;TRANSACTION_PRODUCER=${CMAKE_CURRENT_BINARY_DIR}/transaction_producer;NETWORK=${CMAKE_CURRENT_BINARY_DIR}/network_fault_injector;BARNABASD=$<TARGET_FILE:barnabasd>;BARNABAS=$<TARGET_FILE:barnabas>")
endforeach()
set_tests_properties(integration_operations_guide integration_power_cuts integration_random_damage integration_restore
  PROPERTIES LABELS slow)
set_tests_properties(integration_kerberos integration_resource_limits integration_sasl integration_securing_guide PROPERTIES LABELS slow)
set_tests_properties(integration_metrics_endpoint integration_metrics_security integration_prometheus PROPERTIES LABELS slow)
# This test needs Java, which the quick run does not install.
set_tests_properties(integration_jks PROPERTIES LABELS slow)
# Both modes of the network stage are tested, whatever the number of cores.
set_property(TEST integration_tls integration_sasl integration_resource_limits integration_client_isolation
  integration_connection_limit integration_failover integration_replication integration_rolling_restart
  APPEND PROPERTY ENVIRONMENT NETWORK_THREADS=2)
set_property(TEST integration_securing_guide integration_durability integration_group_failover integration_reassign
  APPEND PROPERTY ENVIRONMENT NETWORK_THREADS=0)

pkg_check_modules(RDKAFKA REQUIRED IMPORTED_TARGET rdkafka)
# The producers are built without sanitizers because librdkafka is not instrumented.
add_executable(sequence_producer sequence_producer.c)
target_link_libraries(sequence_producer PRIVATE PkgConfig::RDKAFKA)
add_executable(history_producer history_producer.c)
target_link_libraries(history_producer PRIVATE PkgConfig::RDKAFKA)
add_executable(transaction_producer transaction_producer.c)
target_link_libraries(transaction_producer PRIVATE PkgConfig::RDKAFKA)
add_executable(network_fault_injector network_fault_injector.c)
target_compile_definitions(network_fault_injector PRIVATE _GNU_SOURCE)

# Tests inject these libraries into a broker with LD_PRELOAD.
add_library(disk_failure_injector SHARED disk_failure_injector.c)
target_link_libraries(disk_failure_injector PRIVATE ${CMAKE_DL_LIBS})
add_library(heap_usage_reporter SHARED heap_usage_reporter.c)
add_library(name_server_stub SHARED name_server_stub.c)
target_link_libraries(name_server_stub PRIVATE ${CMAKE_DL_LIBS})
target_compile_definitions(name_server_stub PRIVATE _GNU_SOURCE)
set_property(TEST integration_company_networks APPEND PROPERTY ENVIRONMENT NAME_SERVER_STUB=$<TARGET_FILE:name_server_stub>)
