pkg_check_modules(CMOCKA REQUIRED IMPORTED_TARGET cmocka)

# The programs of unit_tests().
add_custom_target(unit_test_programs)

# test_program(NAME SOURCES ... USES ... LINKS ...) declares a program. A source whose name does not start with test_ or fuzz_
# is a fixture, and is compiled once for all the programs that list it.
function(test_program name)
  cmake_parse_arguments(T "" "" "SOURCES;USES;LINKS" ${ARGN})
  set(sources)
  foreach(source ${T_SOURCES})
    if(source MATCHES "(^|/)(test|fuzz)_[^/]*$")
      list(APPEND sources ${source})
      continue()
    endif()
    get_filename_component(path ${source} ABSOLUTE)
    file(RELATIVE_PATH fixture ${PROJECT_SOURCE_DIR} ${path})
    string(MAKE_C_IDENTIFIER ${fixture} fixture)
    if(NOT TARGET ${fixture})
      add_library(${fixture} OBJECT ${path})
      target_link_libraries(${fixture} PRIVATE barnabas_flags ${T_USES} PkgConfig::CMOCKA)
      use_precompiled_prelude(${fixture})
    endif()
    list(APPEND sources $<TARGET_OBJECTS:${fixture}>)
  endforeach()
  program(${name} SOURCES ${sources} USES ${T_USES} LINKS ${T_LINKS})
endfunction()

# unit_tests(PROGRAM [FOLDERS ...] [TESTS ... | EXCEPT ...] [SOURCES ...] [USES ...] [LINKS ...])
#
# Links cmocka test files into one program, and registers each file with ctest; see support/test_main.h. Without TESTS, these are
# the files test_*.c of the folder that no earlier call has taken. SOURCES are their fixtures. Tests need a program of their own only
# if they replace functions of the product. With FOLDERS, which are patterns, the files are in those subfolders, and one of the
# TESTS may be absent.
function(unit_tests program)
  cmake_parse_arguments(T "" "" "FOLDERS;TESTS;EXCEPT;SOURCES;USES;LINKS" ${ARGN})
  if(T_TESTS AND NOT T_FOLDERS)
    list(TRANSFORM T_TESTS APPEND .c OUTPUT_VARIABLE files)
  else()
    list(TRANSFORM T_FOLDERS APPEND /test_*.c)
    file(GLOB files RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS test_*.c ${T_FOLDERS})
    if(T_TESTS)
      list(JOIN T_TESTS | names)
      list(FILTER files INCLUDE REGEX "(^|/)(${names})\\.c$")
    else()
      get_directory_property(taken TESTS)
      list(APPEND taken ${T_EXCEPT})
      list(JOIN taken | names)
      list(FILTER files EXCLUDE REGEX "(^|/)(${names})\\.c$")
    endif()
    list(TRANSFORM files REPLACE "^(.*/)?(.*)\\.c$" "\\2" OUTPUT_VARIABLE T_TESTS)
  endif()
  test_program(${program} SOURCES ${files} ${T_SOURCES} USES ${T_USES} test_rng LINKS test_main ${T_LINKS} PkgConfig::CMOCKA)
  add_dependencies(unit_test_programs ${program})
  foreach(test ${T_TESTS})
    if(NOT test STREQUAL program)
      file(CREATE_LINK ${program} ${CMAKE_CURRENT_BINARY_DIR}/${test} SYMBOLIC)
      add_custom_target(${test} DEPENDS ${program})
    endif()
    add_test(NAME ${test} COMMAND ${CMAKE_CROSSCOMPILING_EMULATOR} ${CMAKE_CURRENT_BINARY_DIR}/${test})
  endforeach()
  set_tests_properties(${T_TESTS} PROPERTIES TIMEOUT 300)
  if(CMAKE_CROSSCOMPILING_EMULATOR)
    set_tests_properties(${T_TESTS} PROPERTIES TIMEOUT 3000)
  endif()
endfunction()

# slow_tests(NAME...) keeps tests out of the quick suite.
function(slow_tests)
  set_property(TEST ${ARGN} APPEND PROPERTY LABELS slow)
endfunction()

# unsanitized_test(NAME) makes tests/run.sh --all run the test from the release build.
add_custom_target(unsanitized_tests)
function(unsanitized_test name)
  add_dependencies(unsanitized_tests ${name})
  set_property(TEST ${name} APPEND PROPERTY LABELS unsanitized)
endfunction()

# exhaustive_test(NAME) is for a test that computes for minutes under sanitizers. Only tests/long.sh runs it that way, and the
# quick suite leaves it out.
function(exhaustive_test name)
  unsanitized_test(${name})
  set_property(TEST ${name} APPEND PROPERTY LABELS exhaustive)
endfunction()

# Each test is labelled with the name of its folder, for ctest -L.
foreach(dir support unit broker real_and_simulated_io scenarios sim fuzz bench/cloud bench/log
    bench/failover bench/history bench/placement bench/suite integration console service lint)
  set(CMAKE_DIRECTORY_LABELS ${dir})
  add_subdirectory(${dir})
endforeach()

# The programs that the Python tests run; see support/programs.py.
add_custom_target(test_programs)
add_dependencies(test_programs barnabasd barnabas console_driver mock_cluster generate_tls_files sequence_producer client_history_producer
  transaction_producer network_fault_injector clock_shifter disk_failure_injector heap_usage_reporter name_server_stub
  print_tables write_activity crashing_program macos_imitation test_object_store write_log_for_kafka read_log_from_kafka)

unset(CMAKE_DIRECTORY_LABELS)
add_test(NAME mutants_apply COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/mutants/run.py --check)
set_tests_properties(mutants_apply PROPERTIES LABELS lint)
