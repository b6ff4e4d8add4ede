add_subdirectory(driver)
add_subdirectory(simulation)
add_library(macos_imitation SHARED macos_imitation.c)
target_compile_options(macos_imitation PRIVATE -U_FORTIFY_SOURCE)

# Set BARNABAS_CLUSTER=HOST:PORT to also test the screens against that cluster.
add_test(NAME console_terminal
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_terminal_handling.sh $<TARGET_FILE:barnabas>)
set_tests_properties(console_terminal PROPERTIES TIMEOUT 300 SKIP_RETURN_CODE 77)
