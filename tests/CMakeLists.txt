pkg_check_modules(CMOCKA REQUIRED IMPORTED_TARGET cmocka)

# unit_test(NAME SOURCES ... USES ... LINKS ...) declares a cmocka program and registers it with ctest.
# A source whose name does not start with test_ is a fixture, and is compiled once for all the tests that list it.
function(unit_test name)
  cmake_parse_arguments(T "" "" "SOURCES;USES;LINKS" ${ARGN})
  set(sources)
  foreach(source ${T_SOURCES})
    if(source MATCHES "^test_")
      list(APPEND sources ${source})
      continue()
    endif()
    get_filename_component(path ${source} ABSOLUTE)
    file(RELATIVE_PATH fixture ${PROJECT_SOURCE_DIR} ${path})
    string(MAKE_C_IDENTIFIER ${fixture} fixture)
    if(NOT TARGET ${fixture})
      add_library(${fixture} OBJECT ${path})
      target_link_libraries(${fixture} PRIVATE barnabas_flags ${T_USES} PkgConfig::CMOCKA)
    endif()
    list(APPEND sources $<TARGET_OBJECTS:${fixture}>)
  endforeach()
  program(${name} SOURCES ${sources} USES ${T_USES} test_rng LINKS ${T_LINKS} PkgConfig::CMOCKA)
  add_test(NAME ${name} COMMAND ${name})
  set_tests_properties(${name} PROPERTIES TIMEOUT 300)
  if(CMAKE_CROSSCOMPILING_EMULATOR)
    set_tests_properties(${name} PROPERTIES TIMEOUT 3000)
  endif()
endfunction()

# Each test is labelled with the name of its folder, for ctest -L. The label "slow" keeps a test out of the quick run.
foreach(dir support unit broker real_and_simulated_io sim fuzz bench/log
    bench/failover bench/placement bench/suite integration console service lint)
  set(CMAKE_DIRECTORY_LABELS ${dir})
  add_subdirectory(${dir})
endforeach()

unset(CMAKE_DIRECTORY_LABELS)
add_test(NAME mutants_apply COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/mutants/run.py --check)
set_tests_properties(mutants_apply PROPERTIES LABELS lint)
