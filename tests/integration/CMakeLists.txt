# Real processes driven by Python's standard library and kcat.
file(GLOB scripts RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS test_*.py)
foreach(script ${scripts})
  get_filename_component(name ${script} NAME_WE)
  string(REPLACE "test_" "integration_" name ${name})
  add_test(NAME ${name} COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${script} -v)
  set_tests_properties(${name} PROPERTIES TIMEOUT 300 COST 20 SKIP_RETURN_CODE 77
    ENVIRONMENT "BROKEN_DISK_LIBRARY=${CMAKE_CURRENT_BINARY_DIR}/libbroken_disk.so;NUMBERS=${CMAKE_CURRENT_BINARY_DIR}/numbers;WRITER=${CMAKE_CURRENT_BINARY_DIR}/writer;NETWORK=${CMAKE_CURRENT_BINARY_DIR}/network;BARNABASD=$<TARGET_FILE:barnabasd>;BARNABAS=$<TARGET_FILE:barnabas>")
endforeach()

pkg_check_modules(RDKAFKA REQUIRED IMPORTED_TARGET rdkafka)
# Without our sanitizers: librdkafka's threads know nothing of them.
add_executable(numbers numbers.c)
target_link_libraries(numbers PRIVATE PkgConfig::RDKAFKA)
add_executable(writer writer.c)
target_link_libraries(writer PRIVATE PkgConfig::RDKAFKA)
add_executable(network network.c)
target_compile_definitions(network PRIVATE _GNU_SOURCE)

# Loaded before a broker's other libraries; they belong to no program.
add_library(broken_disk SHARED broken_disk.c)
target_link_libraries(broken_disk PRIVATE ${CMAKE_DL_LIBS})
add_library(heap_use SHARED heap_use.c)
