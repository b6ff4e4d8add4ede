add_test(NAME lint COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/lint.py
  ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR})
add_test(NAME lint_self_test
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/self_test.py)
set_tests_properties(lint lint_self_test PROPERTIES
  TIMEOUT 120 ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
foreach(script request_fields_self_test "request_fields;${PROJECT_BINARY_DIR}")
  list(GET script 0 name)
  add_test(NAME ${name} COMMAND ${Python3_EXECUTABLE} -B -m tests.lint.${script} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES TIMEOUT 600 SKIP_RETURN_CODE 77)
endforeach()
slow_tests(lint lint_self_test request_fields request_fields_self_test)
# clang reports only some of the cases, and under other warnings.
if(CMAKE_C_COMPILER_ID STREQUAL "GNU")
  add_test(NAME error_kinds COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/error_kinds.py
    ${CMAKE_C_COMPILER} ${BARNABAS_WARNINGS} -I${PROJECT_SOURCE_DIR})
endif()
