# The programs and libraries that the Python tests use.
pkg_check_modules(RDKAFKA REQUIRED IMPORTED_TARGET rdkafka)
# The producers are built without sanitizers because librdkafka is not instrumented.
add_executable(sequence_producer sequence_producer.c)
target_link_libraries(sequence_producer PRIVATE PkgConfig::RDKAFKA)
add_executable(client_history_producer client_history_producer.c)
target_link_libraries(client_history_producer PRIVATE PkgConfig::RDKAFKA)
add_executable(transaction_producer transaction_producer.c)
target_link_libraries(transaction_producer PRIVATE PkgConfig::RDKAFKA)
add_executable(network_fault_injector network_fault_injector.c)
target_compile_definitions(network_fault_injector PRIVATE _GNU_SOURCE)
add_executable(crashing_program crashing_program.c)
target_link_libraries(crashing_program PRIVATE base barnabas_flags)

# Tests inject these libraries into a broker with LD_PRELOAD.
add_library(clock_shifter SHARED clock_shifter.c)
target_compile_definitions(clock_shifter PRIVATE _GNU_SOURCE)
add_library(disk_failure_injector SHARED disk_failure_injector.c)
target_link_libraries(disk_failure_injector PRIVATE ${CMAKE_DL_LIBS})
add_library(heap_usage_reporter SHARED heap_usage_reporter.c)
add_library(name_server_stub SHARED name_server_stub.c)
target_link_libraries(name_server_stub PRIVATE ${CMAKE_DL_LIBS})
target_compile_definitions(name_server_stub PRIVATE _GNU_SOURCE)
